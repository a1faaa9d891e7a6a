/**
 * Finds the work that version 0.8.0 or an earlier one has left half done. There, each call of a handler took
 * effect at once, and left a record at its key. No later version writes such records.
 */
import { lastingMark } from "../../model/call-metadata.ts";
import { earlierRunError } from "../../model/earlier-runs.ts";
import type { LatticeError } from "../../model/error.ts";
import type { EntityName } from "../../model/ids.ts";
import { hasName, workOf, type WorkName } from "../../runtime/context/work.ts";
import { outboxSender } from "../../runtime/outbox/outbox-caller.ts";
import { dedupeName } from "../../runtime/turns/call-records.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { EarlierRun } from "./messages.ts";

/** The path of a nested call begins with a slash, or up to version 0.6.0 with its position. */
const nestedCall = /^(?:\/|(?:>+\.)?\d)/;
/** The path of the first note, in which a handler stored what it had drawn before it called another. */
const firstNote = /^(?:>+\.)?\?1$/;
const unsettled = { received: 0, settled: 0 };

export function earlierRunOf(root: Turn): EarlierRun {
  if (root.draft!.entity.retryBytes === 0 && root.request.trigger === undefined) return "unknown";
  if (root.operation.isQuery || !hasName(root)) return "unknown";
  const work = workOf(root);
  if (work.isForced === true) return "forced";
  return hasRecord(root, work, root.name, firstNote) ? "noted" : "unknown";
}

/**
 * Returns the error for a call within a transaction, if an earlier run of its work has changed its key. After a
 * note no handler may run, because that run may have called other keys, or given outside services other ids.
 */
export function errorOfEarlierRun(
  turn: Turn,
  root: EntityName,
  earlierRun: EarlierRun,
): LatticeError | undefined {
  if (earlierRun === "forced") return undefined;
  if (hasName(turn) && hasRecord(turn, turn.request.metadata, root, nestedCall))
    return earlierRunError(turn.name);
  return earlierRun === "noted" && !turn.operation.isQuery ? earlierRunError() : undefined;
}

function hasRecord(
  turn: Turn,
  { caller, number }: WorkName,
  root: EntityName,
  paths: RegExp,
): boolean {
  const dedupe = turn.draft!.entity.dedupeIfAny;
  if (dedupe === undefined) return false;
  const names = [dedupeName({ caller, number, principal: turn.request.metadata.principal })];
  if (outboxSender(caller) !== undefined) names.push(`${lastingMark}${caller}\n${root}`);
  return names.some((name) =>
    dedupe.pathsBelow(name, number, "").some((path) => {
      const known = paths.test(path) ? dedupe.lookup(name, { number, path }, unsettled) : undefined;
      return known?.type === "hit" && known.outcome.type === "ok";
    }),
  );
}
