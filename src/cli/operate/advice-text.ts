import type { Remark } from "../../views/views.ts";
import { asksCluster } from "../../views/wording.ts";
import { givenNode } from "../given-node.ts";
import { pasteable } from "../pasteable.ts";
import type { Invocation } from "../verb.ts";

/** Formats a remark's advice, with its command ready to be pasted and aimed at the same cluster. */
export function adviceText({ advice = "", command }: Remark, invocation: Invocation): string {
  if (command === undefined) return advice;
  const node = asksCluster(command) ? givenNode(invocation) : [];
  return `${advice}: ${pasteable([...command, ...node])}`;
}
