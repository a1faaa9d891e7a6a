/**
 * Writes the running release back, if the partition that stores the deployed code was lost. The nodes
 * go on running it anyway, but backups, the bucket and rollbacks read the store.
 */
import { LatticeError } from "../../model/error.ts";
import type { NodeId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import {
  codeShape,
  historyIn,
  historyName,
  pieceCountOf,
  pieceName,
} from "../deploy/code-store.ts";
import { newerOf, type Bundle, type History } from "../deploy/releases.ts";
import { ask } from "../deploy/requests.ts";
import type { Staged } from "./staged.ts";

/** @returns the numbers of the earlier releases whose bundles are lost, since no node runs them */
export async function restoreCode(runtime: Runtime, staged: Staged): Promise<number[]> {
  if (!staged.has(historyName)) return [];
  const { node, history } = await newestRunning(runtime);
  const stored = historyIn(staged.find(historyName));
  if (newerOf(stored, history) === stored) return [];
  staged.change(historyName, codeShape, ({ live }) => live.history.set(JSON.stringify(history)));
  const running = history[0]!.bundle;
  if (running !== undefined) await copyBundle(runtime, node, running, staged);
  const isLost = (bundle: Bundle): boolean =>
    (staged.find(pieceName(bundle, pieceCountOf(bundle) - 1))?.stateBytes ?? 0) === 0;
  return history.filter(({ bundle }) => bundle && isLost(bundle)).map(({ number }) => number);
}

async function newestRunning(runtime: Runtime): Promise<{ node: NodeId; history: History }> {
  let newest = { node: runtime.self, history: [] as History };
  for (const node of [runtime.self, ...runtime.requests.peers]) {
    const history = (await ask(runtime, node, "history", null)) ?? [];
    if (newerOf(newest.history, history) !== newest.history) newest = { node, history };
  }
  return newest;
}

async function copyBundle(
  runtime: Runtime,
  node: NodeId,
  bundle: Bundle,
  staged: Staged,
): Promise<void> {
  for (let index = 0; index < pieceCountOf(bundle); index++) {
    const piece = await ask(runtime, node, "piece", [bundle.id, index]);
    if (piece === null)
      throw new LatticeError("unavailable", `${node} switched to other code during the recovery`);
    staged.change(pieceName(bundle, index), codeShape, ({ live }) => live.piece.set(piece));
  }
}
