/** Runs the judge of a proof in a process of its own and reads its one line of JSON. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { forkedAt, type ProcessPlace } from "../../scripts/cluster/process-place.ts";
import { bundle } from "../../scripts/programs/bundle.ts";

/** @param folder where `judge.ts` is, relative to `test/proof` */
export async function runJudge<T>(
  folder: string,
  args: readonly string[],
  place: ProcessPlace = {},
): Promise<T> {
  const [script = ""] = await bundle([`test/proof/${folder}/judge.ts`]);
  const { execPath, execArgv, env } = forkedAt(place, ["--enable-source-maps"]);
  const { stdout } = await promisify(execFile)(execPath, [...execArgv, script, ...args], {
    env,
    timeout: patienceMs,
    maxBuffer: 64 * 1024 * 1024,
  });
  return JSON.parse(stdout) as T;
}
