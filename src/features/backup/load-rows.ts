/**
 * Writes a key whose tables are too large for one commit (`README.md`, "Tables"). The first commit
 * writes the other fields and marks the key as a placeholder, each further one adds a batch of
 * rows, and the last removes the mark.
 */
import { decodeValue } from "../../codec/value-bytes.ts";
import { LatticeError } from "../../model/error.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Value } from "../../model/value.ts";
import type { Platform } from "../../platform/platform.ts";
import type { NodeCaller } from "../../runtime/calls/node-caller.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { draftOperation, type TurnOperation } from "../../runtime/operations.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { isTableField } from "../../state/crdt/field-tag.ts";
import type { Draft } from "../../state/draft.ts";
import { ParkedSends } from "../../state/envelope/parked-sends.ts";
import { holdsRows, parkedPart, partSize, sendsIn } from "../../state/load-parts.ts";
import { scheduledIn, type Adoption, type WholeState } from "../../state/whole-state.ts";
import { loadMarkIn, type Load, type PartRows, type StoredRow } from "../../state/whole-tables.ts";
import { stateBounds } from "./key-size.ts";
import { batchesOf } from "./table-rows.ts";

export const loadOperation = "(load-rows)";

/** Tables of up to this size in total are written in the same commit as the rest of their key. */
export const oneCommitBytesMax = 1024 * 1024;

/** The parts of a node that write a key at its primary. */
export interface Loading {
  readonly caller: Pick<NodeCaller, "change">;
  readonly platform: Pick<Platform, "ids" | "timers">;
  /** Holds the ids of loads while they are under way. */
  readonly loads?: Set<string>;
}

/** The first or the last step of a load. Both carry the key's state without its tables. */
export interface LoadStep extends Load {
  readonly isLast: boolean;
}

interface RowsInput {
  /** The id of the load that adds the rows, or `null` to compare them with the table instead. */
  readonly id: string | null;
  readonly field: string;
  /** The number of rows that come before this batch. */
  readonly offset: number;
  readonly rows: readonly StoredRow[];
}

interface LoadedKey {
  readonly name: EntityName;
  readonly tables: readonly PartRows[];
  readonly isDryRun?: boolean;
}

/**
 * Writes a key with large tables. After a failure, the key refuses calls until this is repeated.
 * @param write imports or restores the rest of the key, by way of `adoptState`
 */
export async function loadKey<Outcome extends string>(
  loading: Loading,
  key: LoadedKey,
  write: (step: LoadStep) => Promise<Outcome>,
): Promise<Outcome> {
  const id = loading.platform.ids.unique();
  const sizes = Object.fromEntries(key.tables.map(({ field, size }) => [field, size]));
  const load = { id, sizes, hasRows: await sendRows(loading, key, null) };
  loading.loads?.add(id);
  try {
    const outcome = await write({ ...load, isLast: false });
    if (outcome !== "written" || key.isDryRun === true) return outcome;
    // If a batch is not accepted, the last step reports why.
    await sendRows(loading, key, id);
    return await write({ ...load, isLast: true });
  } finally {
    loading.loads?.delete(id);
  }
}

/** Sends batches to the key's primary while it accepts them, and returns whether it accepted all. */
async function sendRows(
  { caller, platform }: Loading,
  { name, tables }: LoadedKey,
  id: RowsInput["id"],
): Promise<boolean> {
  for (const table of tables) {
    let offset = 0;
    for await (const rows of batchesOf(table.rows(), platform)) {
      const input = { id, field: table.field, offset, rows } satisfies RowsInput;
      const isAccepted = await caller.change(name, loadOperation, input, { isProtected: false });
      if (isAccepted !== true) return false;
      offset += rows.length;
    }
  }
  return true;
}

/** Creates the operation that adds or compares one batch at the primary. It is safe to repeat. */
export function batchOperation({ registry }: Runtime): TurnOperation {
  const { depthMax, nodesMax } = stateBounds;
  const accept = (draft: Draft, { request }: Turn): boolean => {
    // Only nodes send this operation, so its input is trusted.
    const input = decodeValue(request.input, depthMax, nodesMax) as Value & RowsInput;
    const { id, field, offset, rows } = input;
    const { entity } = draft;
    if (id === null) return holdsRows(entity, field, rows);
    if (draft.isFork || loadMarkIn(entity.contents)?.id !== id) return false;
    const size = partSize(entity, field);
    if (size === offset) addRows(draft, input);
    return size >= offset;
  };
  return draftOperation(registry, accept, { mayCreate: true });
}

/**
 * Writes a whole state into a draft, either at once or as a step of a load. A load that another
 * has replaced ends as `later`.
 * @throws LatticeError `unavailable` if a load has to begin again
 */
export function adoptState(
  draft: Draft,
  state: WholeState,
  options: Parameters<Draft["adopt"]>[1] & { readonly load?: LoadStep | undefined },
): Adoption {
  const { load } = options;
  if (load === undefined) return draft.adopt(state, options);
  const { entity } = draft;
  if (draft.isFork)
    throw new LatticeError("unavailable", `${entity.name} has no majority of its owners`);
  if (!load.isLast) return draft.adopt({ ...state, load }, options);
  const mark = loadMarkIn(entity.contents);
  if (mark !== undefined && mark.id !== load.id) return "later";
  const sizes = Object.entries(load.sizes);
  if (mark === undefined || sizes.some(([field, size]) => partSize(entity, field) !== size))
    throw new LatticeError("unavailable", `writing the rows of ${entity.name} was interrupted`);
  draft.continueLoad(scheduledIn(state.fields), "last");
  return "written";
}

function addRows(draft: Draft, { field, rows }: RowsInput): void {
  draft.continueLoad(isTableField(field) ? { [field]: Object.fromEntries(rows) } : {}, "more");
  if (field === parkedPart) {
    const parked = sendsIn(rows).reduce((all, send) => all.with(send), ParkedSends.none);
    draft.adoptEnvelope({ parked, records: [], entries: [], failed: [], apart: {} });
  } else if (!isTableField(field))
    for (const [key, value] of rows) draft.failedTaskRecords.set(field, key, value);
}
