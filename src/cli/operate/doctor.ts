/** `latticework doctor`: checks the cluster's setup, and suggests fixes. */
import { setTimeout as pause } from "node:timers/promises";
import type { DoctorView, Finding } from "../../views/views.ts";
import { exitCodes } from "../exit-codes.ts";
import { givenNode } from "../given-node.ts";
import type { Terminal } from "../terminal.ts";
import type { RunVerb } from "../verb.ts";
import { adviceText } from "./advice-text.ts";
import { Operator } from "./operator.ts";

const settleMs = 10_000;

export const run: RunVerb = async (invocation, terminal) => {
  const view = await settled(await Operator.reach(invocation), terminal);
  terminal.result(view, () =>
    view.findings
      .map((found) => {
        const line = `${markOf(found)} ${found.what}`;
        return found.advice === undefined ? line : `${line}\n    ${adviceText(found, invocation)}`;
      })
      .join("\n"),
  );
  terminal.next([view.healthy ? "top" : "status", ...givenNode(invocation)]);
  return view.healthy ? exitCodes.ok : exitCodes.unhealthy;
};

function markOf({ isGood, isWarning }: Finding): string {
  if (isWarning) return "⚠";
  return isGood ? "✔" : "✖";
}

/**
 * Fetches the findings for `latticework doctor`. It first waits briefly for replicas to finish
 * copying, which is normal after a start or the loss of a node.
 */
async function settled(operator: Operator, terminal: Terminal): Promise<DoctorView> {
  const until = performance.now() + settleMs;
  for (;;) {
    const askedAt = performance.now();
    const view = await operator.view("doctor");
    // An answer takes seconds while a node is silent, and the next one would take as long.
    const answerMs = performance.now() - askedAt;
    if (!view.isCopying || performance.now() + answerMs > until) return view;
    terminal.progress("waiting until all copies are made …");
    await pause(1_000);
  }
}
