/**
 * `latticework top`: shows the busiest functions, or the busiest keys of one. On a terminal it
 * refreshes until Ctrl-C; elsewhere it measures once.
 */
import { setTimeout as pause } from "node:timers/promises";
import { LatticeError } from "latticework";
import { didYouMean } from "../../definition/checks/known-names.ts";
import { functionRow, keyRow } from "../../views/rows.ts";
import type { FunctionLoad } from "../../views/views.ts";
import { givenNode } from "../given-node.ts";
import { tableOf } from "../table.ts";
import type { Terminal } from "../terminal.ts";
import type { RunVerb } from "../verb.ts";
import { Operator } from "./operator.ts";

const intervalMs = 1_000;

export const run: RunVerb = async (invocation, terminal) => {
  const operator = await Operator.reach(invocation);
  const [functionName] = invocation.words;
  const ending = new AbortController();
  process.once("SIGINT", () => {
    ending.abort();
  });
  while (!ending.signal.aborted) {
    const functions = await operator.view("top");
    if (functionName !== undefined) showKeys(terminal, functions, functionName);
    else terminal.refresh(functions, () => tableOf(functions.map(functionRow)));
    const failing = functions.find(
      ({ name, failures }) => failures > 0 && name === (functionName ?? name),
    );
    if (failing !== undefined) terminal.next(["failures", failing.name, ...givenNode(invocation)]);
    if (!terminal.isInteractive) return;
    await pause(intervalMs);
  }
};

function showKeys(terminal: Terminal, functions: readonly FunctionLoad[], wanted: string): void {
  const { keys } = functions.find(({ name }) => name === wanted) ?? {};
  if (keys === undefined) {
    const names = functions.map(({ name }) => name);
    throw new LatticeError("not_found", `no function '${wanted}'${didYouMean(wanted, names)}`);
  }
  terminal.refresh(keys, () =>
    keys.length === 0
      ? "  no calls yet to keys that you are allowed to list"
      : tableOf(keys.map(keyRow)),
  );
}
