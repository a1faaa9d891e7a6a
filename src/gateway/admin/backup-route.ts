/**
 * The HTTP routes for consistent backups (`features/backup/README.md`). A cut is a consistent
 * snapshot of the whole cluster. Its keys are read through `transfer-route.ts`.
 *
 *   POST /admin/cut                   takes a cut; answers with its id and who holds each partition
 *   POST /admin/cut/ID                keeps it for another minute
 *   POST /admin/cut/ID?end            frees it
 *   POST /admin/pause?at=TIME         pauses an empty cluster before it is filled; with `dry-run`, only asks
 *   POST /admin/restore?step=&backup= one step of a restore for the keys in the body, at any node
 */
import { restoreSteps } from "../../features/backup/restore-key.ts";
import type { Cut } from "../../features/backup/take-cut.ts";
import { historyName } from "../../features/deploy/code-store.ts";
import { numberOf } from "../../features/deploy/releases.ts";
import { LatticeError } from "../../model/error.ts";
import { entityName } from "../../model/ids.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { isoTime, parseIsoTime } from "../../platform/iso-time.ts";
import type { AdmittedRequest } from "../authorization.ts";
import { demandForKey } from "./deploy-route.ts";
import { unmarked } from "./format-mark.ts";
import { readEntry } from "../../features/backup/lines/long-lines.ts";
import { writeLines, type WrittenLines } from "./transfer-route.ts";

type TakenCut = Omit<Cut, "at"> & { readonly at: string };

const backupIdLengthMax = 64;

/**
 * Takes a cut (a consistent snapshot for a backup) or, given an id, renews or frees one.
 * @throws LatticeError as `takeCut` does
 */
export async function answerCut(
  node: LatticeNode,
  { query }: AdmittedRequest,
  id: string,
): Promise<TakenCut | { readonly id: string }> {
  if (id !== "") {
    if (new URLSearchParams(query).has("end")) node.backups.endCut(id);
    else node.backups.keepCut(id);
    return { id };
  }
  const cut = await node.backups.takeCut();
  return { ...cut, at: isoTime(cut.at) };
}

/**
 * Pauses the cluster's background work, unless it has keys and runs that work already.
 * @throws LatticeError `invalid_argument`, `unavailable`
 */
export async function answerPause(
  { backups }: LatticeNode,
  { query }: AdmittedRequest,
): Promise<{ readonly isPaused: boolean }> {
  const options = new URLSearchParams(query);
  const at = options.has("at") ? parseIsoTime(options.get("at")!) : Infinity;
  if (at === undefined)
    throw new LatticeError("invalid_argument", "at must be a time such as 2026-12-24T17:40:48Z");
  return { isPaused: await (options.has("dry-run") ? backups.mayPause() : backups.pause(at)) };
}

/**
 * Performs one restore step for each key in the request's body.
 * @throws LatticeError `invalid_argument`
 */
export function restoreLines(node: LatticeNode, request: AdmittedRequest): Promise<WrittenLines> {
  const { foundation } = node.parts;
  const options = new URLSearchParams(request.query);
  const step = restoreSteps.find((known) => known === options.get("step"));
  const backup = options.get("backup") ?? "";
  if (step === undefined || backup === "" || backup.length > backupIdLengthMax) {
    const wanted = `step= one of ${restoreSteps.join(", ")}, and backup= the sha256 of its manifest`;
    throw new LatticeError("invalid_argument", `add ${wanted}`);
  }
  node.parts.fence.begin();
  return writeLines(node, request, async (line, warn) => {
    const entry = unmarked(await readEntry(line, foundation.platform));
    if (!("image" in entry))
      throw new LatticeError(
        "invalid_argument",
        'the line has no "image" field, so it is not a key of a backup',
      );
    demandForKey(node, request, entry.function);
    const restoration = await node.restoreKey(entry, { step, backup });
    if (entityName(entry.function, entry.key) === historyName) await runRestoredCode(node, warn);
    return restoration === "reserved" ? undefined : restoration;
  });
}

/** The restored `auth` may refuse the caller, so this does all that the caller would otherwise ask for next. */
async function runRestoredCode(node: LatticeNode, warn: (problem: string) => void): Promise<void> {
  const { deploys } = node;
  await node.whenSaved();
  if (deploys === undefined) return;
  await deploys.running.look();
  const { behind } = await deploys.spread(numberOf(deploys.running.history));
  for (const { node: id, problem } of behind) warn(`${id} does not run their code: ${problem}`);
}
