/** Runs the examples as their readers do: with tsx, and against the built package. */
import assert from "node:assert/strict";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { runProgram } from "../support/run-program.ts";

/** With these variables, tsx resolves `latticework` to `dist` instead of compiling the sources. */
export const builtPackage = { TSX_TSCONFIG_PATH: "scripts/config/tsconfig.pages.json" };

/** Returns what the program printed. */
export async function runExample(name: string, file = "main.ts"): Promise<string> {
  const args = ["--import", "tsx", `examples/${name}/${file}`];
  const options = { cwd: repositoryRoot, env: builtPackage };
  const { code, output } = await runProgram(process.execPath, args, options);
  assert.equal(code, 0, output);
  return output;
}
