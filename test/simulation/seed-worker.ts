/** Runs seeds one by one for `run-seeds.ts`, in a process of its own. */
import { simulate } from "./simulation.ts";
import type { SeedOutcome, SeedRequest } from "./seed-outcome.ts";

/** Rejections that nobody handles belong to the seed that runs. */
const rejections: string[] = [];
process.on("unhandledRejection", (reason) => {
  rejections.push(reason instanceof Error ? (reason.stack ?? reason.message) : String(reason));
});

process.on("message", (request: SeedRequest) => {
  runSeed(request).then(
    (outcome) => process.send?.(outcome),
    (error: unknown) => {
      // The simulator itself has failed, and its parent would wait in vain.
      console.error(error);
      process.exit(1);
    },
  );
});

async function runSeed({ seed, isReadable }: SeedRequest): Promise<SeedOutcome> {
  // Calls fail by the thousand, and their stacks are costly. A seed that is replayed has them.
  Error.stackTraceLimit = isReadable ? 20 : 0;
  const before = process.cpuUsage();
  const { report, violations, problem, events, transcript } = await simulate(seed, { isReadable });
  const { user, system } = process.cpuUsage(before);
  const unhandled = rejections.splice(0).map((text) => ({
    invariant: "B2" as const,
    detail: `a rejection that nobody handled: ${text}`,
  }));
  return {
    seed,
    report,
    violations: [...violations, ...unhandled],
    problem,
    events,
    transcript,
    cpuMs: (user + system) / 1000,
  };
}
