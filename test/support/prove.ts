/** Runs proofs in smoke size, as tests do: a proof must hold, and its control must not. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { bundle } from "../../scripts/programs/bundle.ts";
import { loadProof } from "../proof/load-proof.ts";
import { resultOf } from "../proof/proof.ts";
import type { ProofName } from "../proof/targets.ts";
import { isThorough } from "./is-thorough.ts";
import { requires, type Need } from "./requires.ts";
import { runProgram, type ProgramEnd } from "./run-program.ts";

/** `npm run prove` with these words. */
export async function prove(...words: readonly string[]): Promise<ProgramEnd> {
  const [script = ""] = await bundle(["scripts/prove.ts"]);
  const args = ["--enable-source-maps", script, ...words];
  return runProgram(process.execPath, args, { cwd: repositoryRoot });
}

/** Tests that the proof holds in smoke size, and its control. */
export function testProof(name: ProofName, ...needs: readonly Need[]): void {
  test(`${name} holds in smoke size`, requires(...needs), async () => {
    const { result, report } = await smoke(name, false);
    assert.equal(result, "holds", report);
  });
  testControl(name, ...needs);
}

/** In `npm run verify`: with its fault planted the proof falls short, and does not merely break down. */
export function testControl(name: ProofName, ...needs: readonly Need[]): void {
  if (!isThorough) return;
  test(`${name} falls short when its fault is planted`, requires(...needs), async () => {
    const { result, report } = await smoke(name, true);
    assert.equal(result, "falls short", report);
  });
}

/** What `npm run prove -- NAME --smoke` does, in this process. */
async function smoke(name: ProofName, control: boolean) {
  const proof = await loadProof(name);
  const said: string[] = [];
  const say = (text: string): void => void said.push(text);
  const verdict = await proof.run({ control, smoke: true, runs: 1, say });
  return { result: resultOf(verdict), report: `${said.join("\n")}\n${inspect(verdict)}` };
}
