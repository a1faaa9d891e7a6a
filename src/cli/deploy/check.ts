/** `latticework deploy --check`: tries new code on all keys, and deploys nothing. */
import { LatticeError } from "latticework";
import {
  hasFailures,
  isRefused,
  type CheckProgress,
  type Impact,
} from "../../model/deploy-impact.ts";
import { counted } from "../../views/wording.ts";
import { exitCodes, type ExitCode } from "../exit-codes.ts";
import { Operator } from "../operate/operator.ts";
import { underNewCode, whileAlive } from "../operate/while-alive.ts";
import type { Terminal } from "../terminal.ts";
import type { Invocation } from "../verb.ts";
import { impactTexts } from "./impact-text.ts";
import type { ReleaseOrder } from "./order-release.ts";

export async function checkDeploy(
  { query, body }: Omit<ReleaseOrder, "page">,
  invocation: Invocation,
  terminal: Terminal,
): Promise<ExitCode> {
  const operator = await Operator.reach(invocation);
  terminal.progress("trying it on one node …");
  const page = `check-deploy?${String(new URLSearchParams(query))}`;
  const { keyCount, impact } = await whileAlive(operator, underNewCode, async (signal) => {
    for await (const step of operator.perform<CheckProgress>(page, { body, signal })) {
      if (step.impact !== undefined) return { ...step, impact: step.impact };
      terminal.progress(`checked ${counted(step.keyCount, "key")} …`);
    }
    throw new LatticeError("unavailable", `${operator.address} ended the check early: try again`);
  });
  const problem = problemOf(impact);
  const ok = problem === undefined;
  const summary =
    impact.length === 0
      ? "the code loads, changes no field, and has no schema, migrate or index to try"
      : `checked ${counted(keyCount, "key")}: ${problem ?? "none fails"}`;
  const texts = impact.flatMap((one) => impactTexts(one, invocation));
  terminal.result({ ok, keyCount, impact }, () =>
    [...texts, `${summary}; nothing was changed`].join("\n"),
  );
  return ok ? exitCodes.ok : exitCodes.failed;
}

function problemOf(impact: readonly Impact[]): string | undefined {
  if (impact.some(isRefused)) return "some fail, so a deploy would need --force";
  if (impact.some(({ isComplete }) => !isComplete))
    return "others are out of reach (see latticework status)";
  return impact.some(hasFailures) ? "some fail, as they do under the running code" : undefined;
}
