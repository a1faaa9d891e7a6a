/** Runs the programs of seeds for `run-programs.ts`. Its arguments are the options `build` and `story`. */
import path from "node:path";
import { pathToFileURL } from "node:url";
import type { SeedRequest } from "../seed-outcome.ts";
import { programOf } from "./generate.ts";
import { judge, type Violation } from "./judge.ts";
import type { Program } from "./program.ts";
import { runProgram, type Product } from "./run-program.ts";
import type { ProgramOutcome } from "./run-programs.ts";
import { shrink } from "./shrink.ts";
import { sourceOf } from "./source.ts";

const [build = "", story] = process.argv.slice(2);
/** Work that is stuck repeats itself, so a shrunk story leaves out the middle of a longer trace. */
const traceLinesMax = 300;
const loading = load();
/** Rejections that nobody handles belong to the program that runs. */
const problems: unknown[] = [];
process.on("unhandledRejection", (reason) => problems.push(reason));
process.on("message", (request: SeedRequest) => {
  void runSeed(request).then((outcome) => process.send?.(outcome));
});

async function load(): Promise<Product> {
  if (build === "")
    return { ...(await import("latticework")), ...(await import("latticework/testing")) };
  const entry = (name: string): Promise<object> =>
    import(pathToFileURL(path.join(build, "dist/entry", name)).href) as Promise<object>;
  return { ...(await entry("main.js")), ...(await entry("testing.js")) } as Product;
}

async function runSeed({ seed, isReadable }: SeedRequest): Promise<ProgramOutcome> {
  Error.stackTraceLimit = isReadable ? 20 : 0;
  const program = programOf(seed);
  const { violations, tell } = await attempt(program);
  if (!isReadable) return { seed, violations };
  const [first] = violations;
  if (first === undefined || story === "whole") return { seed, violations, story: tell() };
  const smallest = await shrink(program, async (smaller) =>
    (await attempt(smaller)).violations.some((other) => subjectOf(other) === subjectOf(first)),
  );
  return { seed, violations, story: (await attempt(smallest)).tell() };
}

function shortened(trace: readonly string[]): readonly string[] {
  const extraCount = trace.length - traceLinesMax;
  if (story === "whole" || extraCount <= 0) return trace;
  return trace.toSpliced(traceLinesMax - 50, extraCount, `… ${extraCount} lines are left out …`);
}

/** The promise that is broken, and the effect, work or key with which its detail begins. */
function subjectOf({ promise, detail }: Violation): string {
  return `${promise} ${detail.split(" ")[0]!}`;
}

async function attempt(program: Program): Promise<{ violations: Violation[]; tell: () => string }> {
  const run = await runProgram(await loading, program).catch(
    (error: unknown) => void problems.push(error),
  );
  const violations = run === undefined ? [] : judge(program, run.history);
  for (const problem of problems.splice(0))
    violations.push({ promise: "runs", detail: (problem as Error).stack ?? String(problem) });
  const tell = (): string =>
    [
      sourceOf(program),
      "\nWhat happened, in virtual milliseconds (#n is the stamp of a run):",
      ...shortened(run?.trace ?? []),
      "\nEffects:",
      ...(run?.history.effects ?? []).map(({ key, place, tag, stamp, value, report }) => {
        const claims = report?.map((claim) => `${claim.tag}#${claim.stamp}`).join(" ");
        const rest = `${value === null ? "" : ` with ${value}`}${claims === undefined ? "" : `, reports [${claims}]`}`;
        return `  ${key} ${place}: ${tag}#${stamp}${rest}`;
      }),
      ...violations.map(({ promise, detail }) => `✖ ${promise}: ${detail}`),
    ].join("\n");
  return { violations, tell };
}
