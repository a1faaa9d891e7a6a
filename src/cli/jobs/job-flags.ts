/** Reads the flags that all jobs share. */
import type { Job } from "../../model/job.ts";
import { UsageError } from "../usage-error.ts";
import type { Invocation } from "../verb.ts";

export function jobFlagsOf({
  options,
}: Invocation): Pick<Job, "prefix" | "isDryRun"> & { readonly rate: number } {
  const { prefix, dryRun } = options;
  // An unset shell variable must not select every key.
  if (prefix === "") throw new UsageError("--prefix is empty");
  const rate = Math.min(Number(options["rate"] ?? Infinity), Number.MAX_SAFE_INTEGER);
  if (!(rate > 0)) throw new UsageError("--rate takes a number of keys per second, such as 500");
  return { prefix: typeof prefix === "string" ? prefix : "", isDryRun: dryRun === true, rate };
}
