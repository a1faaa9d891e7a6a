import type { Remark } from "../../views/views.ts";
import { asksCluster } from "../../views/wording.ts";
import { givenNode } from "../given-node.ts";
import { pasteable } from "../pasteable.ts";
import type { Invocation } from "../verb.ts";

/**
 * Formats the advice for a reported problem. Any suggested command is ready to paste, and targets
 * the same cluster as this invocation.
 */
export function adviceText({ advice = "", command }: Remark, invocation: Invocation): string {
  if (command === undefined) return advice;
  const node = asksCluster(command) ? givenNode(invocation) : [];
  return `${advice}: ${pasteable([...command, ...node])}`;
}
