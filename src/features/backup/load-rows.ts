/**
 * Writes a key whose tables are too large for one call (`README.md`, "Tables"). The first step
 * only asks whether to write, batches of rows then gather at the primary, and the last step replaces
 * the key in one commit.
 */
import { decodeValue } from "../../codec/value-bytes.ts";
import { LatticeError } from "../../model/error.ts";
import type { EntityName } from "../../model/ids.ts";
import type { HybridTime } from "../../model/time.ts";
import type { Value } from "../../model/value.ts";
import type { Platform } from "../../platform/platform.ts";
import type { NodeCaller } from "../../runtime/calls/node-caller.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { draftOperation, type TurnOperation } from "../../runtime/operations.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { Draft } from "../../state/draft.ts";
import { holdsRows } from "../../state/load-parts.ts";
import type { Adoption, WholeState } from "../../state/whole-state.ts";
import type { Load, PartRows, StoredRow } from "../../state/whole-tables.ts";
import { callPrimary } from "./call-primary.ts";
import type { StagedLoads } from "./staged-loads.ts";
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
 * Writes a key with large tables. After a failure, the key has all of its old state or all of the new.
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
      const isAccepted = await callPrimary(caller, {
        name,
        operation: loadOperation,
        input,
        writes: false,
      });
      if (isAccepted !== true) return false;
      offset += rows.length;
    }
  }
  return true;
}

/** Creates the operation that adds or compares one batch at the primary. It is safe to repeat. */
export function batchOperation({ registry }: Runtime, staged: StagedLoads): TurnOperation {
  const accept = (draft: Draft, { request }: Turn): boolean => {
    // Only nodes send this operation, so its input is trusted.
    const input = decodeValue(request.input) as Value & RowsInput;
    const { id, field, offset, rows } = input;
    if (id === null) return holdsRows(draft.entity, field, rows);
    const gathered = staged.rowsOf(id, draft);
    const size = gathered?.sizeOf(field) ?? -1;
    if (size === offset) gathered!.add(field, rows);
    return size >= offset;
  };
  return draftOperation(registry, accept, { mayCreate: true });
}

interface AdoptOptions {
  readonly before: HybridTime;
  readonly isDryRun: boolean;
  readonly load?: LoadStep | undefined;
  readonly staged: StagedLoads;
}

/**
 * Writes a whole state into a draft, either at once or as a step of a load.
 * @throws LatticeError `unavailable` if a load has to begin again
 */
export function adoptState(draft: Draft, state: WholeState, options: AdoptOptions): Adoption {
  const { load, staged, before, isDryRun } = options;
  if (load === undefined) return draft.adopt(state, options);
  const { name } = draft.entity;
  if (draft.isFork) throw new LatticeError("unavailable", `${name} has no majority of its owners`);
  if (!load.isLast) {
    const adoption = draft.adopt({ ...state, load }, { before, isDryRun: true });
    if (adoption === "written" && !isDryRun) staged.begin(load.id, draft);
    return adoption;
  }
  const rows = staged.rowsOf(load.id, draft);
  staged.end(load.id);
  const sizes = Object.entries(load.sizes);
  if (rows === undefined || sizes.some(([field, size]) => rows.sizeOf(field) !== size))
    throw new LatticeError("unavailable", `writing the rows of ${name} was interrupted`);
  // The key may have changed since its rows were compared.
  return draft.adopt({ ...state, load: { ...load, hasRows: false } }, { before, isDryRun, rows });
}
