/** Describes how a job has ended. */
import { counted, printable } from "../../views/wording.ts";
import type { JobReport } from "./job-run.ts";

const failuresShown = 10;

export function isComplete({ failed, missing }: JobReport): boolean {
  return failed === 0 && missing.length === 0;
}

/** Such as "3 keys of cart". */
export function changedText({ changed, isExact }: JobReport, functionName: string): string {
  return `${isExact || changed === 0 ? "" : "at least "}${counted(changed, "key")} of ${functionName}`;
}

export function examplesText({ examples, changed }: JobReport): string {
  if (changed === 0) return "";
  return ` (${printable(examples.join(", "))}${changed > examples.length ? ", …" : ""})`;
}

/** The lines that name the failed keys and the unfinished partitions, if there are any. */
export function troubleLines({ failed, failures, missing, problem }: JobReport): string[] {
  const lines = failures.slice(0, failuresShown).map(({ key, error }) => `  ${key}: ${error}`);
  if (failed > 0) lines.unshift(`${counted(failed, "key")} failed:`);
  if (failed > failuresShown) lines.push("  … --json lists more");
  if (problem !== undefined)
    lines.push(`${counted(missing.length, "partition")} not finished: ${problem}`);
  return lines.map(printable);
}
