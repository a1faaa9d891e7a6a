/**
 * Restores one key from a backup at the key's primary, including its deduplication records, pending
 * sends and events. A restore makes two passes over the backup, so that no call reaches a key
 * before it is fully restored (`README.md`). Every step is safe to repeat.
 */
import { expireOperation } from "../../definition/expiry.ts";
import { LatticeError } from "../../model/error.ts";
import { entityName } from "../../model/ids.ts";
import { checkFunctionName, checkKey } from "../../model/names.ts";
import type { Value } from "../../model/value.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { draftOperation, type TurnOperation } from "../../runtime/operations.ts";
import type { ValueCodec } from "../../runtime/turns/turn-services.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { reservedField } from "../../state/crdt/field-tag.ts";
import type { Draft } from "../../state/draft.ts";
import { stateShape, type StateShape } from "../../state/drafts/state-shape.ts";
import { Entity } from "../../state/entity.ts";
import type { EndedCall } from "../../state/envelope/call-record.ts";
import { okOutcome } from "../../state/envelope/outcome.ts";
import { wholeEnvelopeOf, wholeStateOf, type Adoption } from "../../state/whole-state.ts";
import { noteOfTimers } from "../timers/restored-timers.ts";
import { acquire } from "../unique/acquire.ts";
import { claimsAtStake } from "../unique/claims.ts";
import { callPrimary } from "./call-primary.ts";
import { isActive, isSend } from "./cut-entry.ts";
import { takeParkedSends } from "./failure-rows.ts";
import { writeTimeoutMs } from "./key-size.ts";
import {
  adoptState,
  loadKey,
  oneCommitBytesMax,
  type Loading,
  type LoadStep,
} from "./load-rows.ts";
import type { StagedLoads } from "./staged-loads.ts";
import type { ImageEntry } from "./state-entry.ts";
import { splitImage } from "./table-rows.ts";
import { hasIntent } from "../../state/envelope/ledger.ts";

export const restoreOperation = "(restore)";

/**
 * The steps of a restore:
 * - `reserve`, the first pass: writes a key, or only a placeholder if the key is active, meaning
 *   that it may call other keys by itself.
 * - `begin`: writes the first active key, with a marker that the first pass is complete.
 * - `fill`, the second pass: writes a key over its placeholder.
 * - `ask`: changes nothing, and returns `same` if the key has the marker from `begin`.
 */
export const restoreSteps = ["reserve", "begin", "fill", "ask"] as const;

export interface RestoreOptions {
  readonly step: (typeof restoreSteps)[number];
  /** A value that uniquely identifies the backup being restored. */
  readonly backup: string;
}

export type Restoration = Adoption | "reserved";

/** The input of the operation that restores one key. */
interface RestoreInput extends RestoreOptions {
  readonly image: Uint8Array;
  /**
   * The caller ids of sends that may be delivered again after the restore. Deduplication records of
   * other sends are dropped.
   */
  readonly receipts: readonly string[];
  /** Set if the tables were taken out of the image, to be written in batches. */
  readonly load?: LoadStep | undefined;
}

/**
 * How long an interrupted restore can be resumed. Its deduplication records are kept for this long.
 */
const resumableMs = 30 * 24 * 3_600_000;

/**
 * Performs one step of restoring a key, at the key's primary.
 * @throws LatticeError `invalid_argument`, `incompatible` or `too_large` if the key cannot be
 *   written; other errors are worth a retry
 */
export async function restoreKey(
  loading: Loading,
  { function: functionName, key, image, receipts = [] }: ImageEntry,
  options: RestoreOptions,
): Promise<Restoration> {
  checkFunctionName(functionName);
  checkKey(key);
  const given: unknown = receipts;
  if (!Array.isArray(given)) throw new LatticeError("invalid_argument", "receipts must be a list");
  const name = entityName(functionName, key);
  const send = (part: Pick<RestoreInput, "image" | "load">): Promise<Restoration> => {
    const input = { ...options, ...part, receipts } satisfies RestoreInput as unknown as Value;
    const writes = options.step !== "ask";
    const call = {
      name,
      operation: restoreOperation,
      input,
      writes,
      timeoutMs: writeTimeoutMs(part.image),
    };
    return callPrimary(loading.caller, call) as Promise<Restoration>;
  };
  if (image.length <= oneCommitBytesMax) return send({ image });
  const { rest, tables, failedTasks } = await splitImage(name, image, loading.platform, true);
  const parts = [...tables, ...failedTasks, ...takeParkedSends(rest)];
  if (parts.length === 0) return send({ image });
  return loadKey(loading, { name, tables: parts }, (load) => send({ image: rest.encode(), load }));
}

/** Creates the operation that serves `restoreKey` at the primary. */
export function restorationOperation(runtime: Runtime, staged: StagedLoads): TurnOperation {
  const { registry, values, clusterNow } = runtime;
  const restore = (draft: Draft, turn: Turn): Restoration | Promise<Restoration> => {
    const { request, operation } = turn;
    // Only nodes send this operation, so its input is trusted.
    const input = values.decode(request.input) as Value & RestoreInput;
    const { fields } = stateShape(operation.function.shape);
    const { step, backup, image, receipts, load } = input;
    try {
      const saved = Entity.decode(draft.entity.name, image);
      const outcome = restoreInto(draft, saved, {
        step,
        backup,
        image,
        receipts,
        load,
        staged,
        fields,
        now: clusterNow(),
        values,
      });
      // A placeholder gets its values too, so that no key which is restored earlier can take them.
      const isWritten =
        outcome === "written"
          ? load?.isLast !== false
          : outcome === "reserved" && step === "reserve";
      const claims = isWritten ? claimsAtStake(saved) : {};
      if (Object.keys(claims).length === 0) return outcome;
      return acquire(turn, runtime, claims).then(() => outcome);
    } catch (error) {
      throw error instanceof LatticeError ? turn.refuse(error) : error;
    }
  };
  return draftOperation(registry, restore, { mayCreate: true, passesIntents: true });
}

/** A request to restore a key, plus the facts that the primary adds. */
interface Restoring extends RestoreInput {
  readonly staged: StagedLoads;
  /** The state fields that the function declares. Empty if it is not defined on this node. */
  readonly fields: StateShape["fields"];
  /** The cluster's time, in milliseconds since the epoch. */
  readonly now: number;
  readonly values: ValueCodec;
}

/**
 * Applies one restore step to the draft.
 * @throws LatticeError `unavailable` while the partition has no majority
 */
function restoreInto(draft: Draft, saved: Entity, restoring: Restoring): Restoration {
  const { entity, isFork } = draft;
  if (isFork) {
    throw new LatticeError("unavailable", `${entity.name} has no majority of its owners`);
  }
  // A repeated step must not wait for this transaction, whose root may not be restored yet.
  if (hasIntent(entity) && restoring.step !== "ask") return "same";
  switch (restoring.step) {
    case "reserve":
      return isActive(saved) ? reserve(draft, saved) : write(draft, saved, restoring);
    case "begin":
    case "fill":
      return entity.isReserved ? write(draft, saved, restoring) : "same";
    case "ask": {
      const note = noteOf(restoring);
      return entity.dedupe.lookup(note.caller, note, note).type === "new" ? "reserved" : "same";
    }
  }
}

const always = { before: 0, isDryRun: false } as const;

/**
 * Writes a placeholder for a key that will be restored later. Its timestamp is just before that of
 * the backed-up state, so that this state can overwrite it.
 */
function reserve(draft: Draft, { hybridTime }: Entity): Restoration {
  if (draft.entity.isReserved) return "reserved";
  const placeholder = { fields: { [reservedField]: 1 }, changedAt: hybridTime - 1 };
  return draft.adopt(placeholder, always) === "later" ? "later" : "reserved";
}

function write(draft: Draft, saved: Entity, restoring: Restoring): Adoption {
  const { entity } = draft;
  const { load, staged } = restoring;
  if (saved.stateBytes > 0 || load !== undefined || entity.isReserved) {
    const state = { ...wholeStateOf(saved, restoring.fields), isAlive: !saved.dead };
    const adoption = adoptState(draft, state, { ...always, load, staged });
    if (adoption !== "written" || load?.isLast === false) return adoption;
  } else if (entity.hybridTime > 0) return entity.stateBytes > 0 ? "later" : "same";
  else if (saved.dead) draft.delete();
  writeEnvelope(draft, saved, restoring);
  return "written";
}

function writeEnvelope(draft: Draft, saved: Entity, restoring: Restoring): void {
  const envelope = wholeEnvelopeOf(saved);
  const { now, values } = restoring;
  const receipts = new Set(restoring.receipts);
  const records = envelope.records.flatMap((record) => keptOf(record, receipts, now));
  if (restoring.step === "begin") records.push(noteOf(restoring));
  // The backup's code does not run yet, so any function may have an `onExpire`.
  const expiry = saved.expiryTimer(expireOperation);
  const due = saved.timers.concat(expiry ?? []).filter(({ at }) => at <= now);
  if (due.length > 0)
    records.push(noteOfTimers(draft, saved, due, { values, until: untilOf(now) }));
  draft.envelope.adopt({ ...envelope, records });
}

/**
 * Returns the deduplication record if it is still needed after a restore. Pending background
 * work runs again however old the backup is, so its records get a new expiry.
 */
function keptOf(record: EndedCall, receipts: ReadonlySet<string>, now: number): EndedCall[] {
  if (receipts.has(record.caller)) return [{ ...record, until: untilOf(now) }];
  return !isSend(record.caller) && record.until >= now ? [record] : [];
}

/**
 * Creates the marker that a restore's first pass is complete. It is a deduplication record, so it
 * survives the deletion of its key and expires by itself.
 */
function noteOf({ backup, now }: Restoring): EndedCall {
  return {
    caller: `${restoreOperation} ${backup}`,
    number: 1,
    path: "",
    received: 0,
    settled: 0,
    until: untilOf(now),
    digest: 0,
    outcome: okOutcome(new Uint8Array(0)),
  };
}

function untilOf(now: number): number {
  return Math.ceil(now) + resumableMs;
}
