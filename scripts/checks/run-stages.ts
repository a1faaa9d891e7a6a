/** Runs the stages of a long command, and reports the result and the time of each. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { repositoryRoot } from "./source-files.ts";

export interface Stage {
  readonly name: string;
  /** A shell command, which runs in the root of the repository. */
  readonly command: string;
}

/**
 * Starts the stages in order, `width` at a time, and goes on after a failure. Stages that run side by
 * side print their output when they end. Resolves with the exit code.
 */
export async function runStages(stages: readonly Stage[], width: number): Promise<number> {
  const waiting = stages.entries();
  const results: string[] = [];
  let exitCode = 0;
  const work = async (): Promise<void> => {
    for (const [index, { name, command }] of waiting) {
      console.log(`▶ ${name} (${index + 1} of ${stages.length})`);
      const startedAt = performance.now();
      const hasPassed = await run(command, width > 1 ? "pipe" : "inherit");
      const seconds = Math.round((performance.now() - startedAt) / 1000);
      results[index] = `${hasPassed ? "✔" : "✖"} ${name}: ${seconds} s`;
      console.log(results[index]);
      if (!hasPassed) exitCode = 1;
    }
  };
  await Promise.all(Array.from({ length: width }, work));
  if (stages.length > 1) console.log(`\n${results.join("\n")}`);
  return exitCode;
}

async function run(command: string, output: "pipe" | "inherit"): Promise<boolean> {
  const child = spawn(command, {
    cwd: repositoryRoot,
    shell: true,
    stdio: ["ignore", output, output],
  });
  const chunks: Buffer[] = [];
  for (const stream of [child.stdout, child.stderr])
    stream?.on("data", (chunk: Buffer) => chunks.push(chunk));
  await once(child, "close");
  process.stdout.write(Buffer.concat(chunks));
  return child.exitCode === 0;
}
