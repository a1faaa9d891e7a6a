import type { Remark } from "../../views/views.ts";
import { asksCluster } from "../../views/wording.ts";
import { givenNode } from "../given-node.ts";
import { pasteable } from "../pasteable.ts";
import type { Terminal } from "../terminal.ts";
import type { Invocation } from "../verb.ts";

/** Prints each remark as a warning, with its advice below. */
export function warnOf(
  remarks: readonly Remark[],
  invocation: Invocation,
  terminal: Terminal,
): void {
  for (const remark of remarks) {
    const advice = adviceText(remark, invocation);
    terminal.comment(`${terminal.paint("yellow", "●")} ${remark.what}\n  ${advice}`);
  }
}

/**
 * Formats the advice for a reported problem. Any suggested command is ready to paste, and targets
 * the same cluster as this invocation.
 */
export function adviceText({ advice = "", command }: Remark, invocation: Invocation): string {
  if (command === undefined) return advice;
  const node = asksCluster(command) ? givenNode(invocation) : [];
  return `${advice}: ${pasteable([...command, ...node])}`;
}
