/** `latticework deploy --check`: tries new code on all keys, and deploys nothing. */
import { LatticeError } from "latticework";
import type { CheckProgress } from "../../model/deploy-impact.ts";
import { counted } from "../../views/wording.ts";
import { exitCodes, type ExitCode } from "../exit-codes.ts";
import { Operator } from "../operate/operator.ts";
import { underNewCode, whileAlive } from "../operate/while-alive.ts";
import type { Terminal } from "../terminal.ts";
import type { Invocation } from "../verb.ts";
import { hasFailures, impactTexts, typeTexts } from "./impact-text.ts";
import type { ReleaseOrder } from "./order-release.ts";

export async function checkDeploy(
  { query, body }: Omit<ReleaseOrder, "page">,
  invocation: Invocation,
  terminal: Terminal,
): Promise<ExitCode> {
  const operator = await Operator.reach(invocation);
  terminal.progress("trying it on one node …");
  const page = `check-deploy?${String(new URLSearchParams({ ...query, misfits: "" }))}`;
  const { keyCount, impact, types } = await whileAlive(operator, underNewCode, async (signal) => {
    for await (const step of operator.perform<CheckProgress>(page, { body, signal })) {
      if (step.impact !== undefined) return { ...step, impact: step.impact };
      terminal.progress(`checked ${counted(step.keyCount, "key")} …`);
    }
    throw new LatticeError("unavailable", `${operator.address} ended the check early: try again`);
  });
  const fails = impact.some(hasFailures);
  const ok = !fails && impact.every(({ isComplete }) => isComplete);
  const problem = fails ? "some fail" : "others are out of reach (see latticework status)";
  const isMistyped = types?.some(({ findings }) =>
    findings.some(({ type }) => type === "mistyped"),
  );
  const passed = isMistyped === true ? "some contradict the new initial values" : "none fails";
  const summary =
    impact.length === 0 && isMistyped !== true
      ? "the code loads, removes no state, and has no migrate or index to try"
      : `checked ${counted(keyCount, "key")}: ${ok ? passed : problem}`;
  const texts = [
    ...impact.flatMap((one) => impactTexts(one, invocation)),
    ...(types ?? []).flatMap((one) => typeTexts(one, invocation)),
  ];
  terminal.result({ ok, keyCount, impact, ...(types && { types }) }, () =>
    [...texts, `${summary}; nothing was changed`].join("\n"),
  );
  return ok ? exitCodes.ok : exitCodes.failed;
}
