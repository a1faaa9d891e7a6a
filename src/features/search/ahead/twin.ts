/**
 * Lets the index of another release share the table of the running one, for as long as it computes the same
 * values. Most deploys change no value, but only running the code on every key can show that.
 */
import { holdsWords } from "../../../definition/words.ts";
import type { EntityName, PartitionId } from "../../../model/ids.ts";
import type { RegisteredFunction } from "../../../runtime/registry/registry.ts";
import type { Computed } from "../indexed-values.ts";
import { isArray, isWordList, type Cell } from "../query/row.ts";

/** So many keys may differ. The first search after a switch of releases waits until they are indexed again. */
export const twinLimits = { differingMax: 64 };

/** The index of the running release. */
interface Base {
  readonly registered: RegisteredFunction;
  /** Returns a key's row, after indexing its last change. Returns `undefined` if that has to wait. */
  currentRow(partition: PartitionId, key: string): Computed | undefined;
}

export class Twin {
  readonly base: Base;
  /** The keys for which the two releases compute different values. */
  readonly differing = new Set<EntityName>();

  constructor(base: Base) {
    this.base = base;
  }

  /** Whether the code needs a table of its own. No more keys are compared then. */
  get hasDiverged(): boolean {
    return this.differing.size > twinLimits.differingMax;
  }

  /** Notes what the running code and this one have computed for a key. */
  compare(name: EntityName, running: Computed, own: Computed): void {
    if (isSame(running, own)) this.differing.delete(name);
    else this.differing.add(name);
  }
}

/** Whether two definitions index the same names in the same way. */
export function haveSameColumns(one: RegisteredFunction, other: RegisteredFunction): boolean {
  const columnsOf = ({ definition: { index = {} } }: RegisteredFunction): string =>
    JSON.stringify(Object.entries(index).map(([name, value]) => [name, holdsWords(value)]));
  return columnsOf(one) === columnsOf(other);
}

function isSame({ values, ...one }: Computed, other: Computed): boolean {
  if (one.reason !== other.reason || String(one.unindexed) !== String(other.unindexed))
    return false;
  if (values === undefined || other.values === undefined) return values === other.values;
  return Object.keys(values).every((name) => isSameCell(values[name], other.values![name]));
}

function isSameCell(a: Cell | undefined, b: Cell | undefined): boolean {
  if (isWordList(a) && isWordList(b)) return a === b || isSameCell(a.words, b.words);
  if (!isArray(a) || !isArray(b)) return a === b;
  return a.length === b.length && a.every((value, at) => value === b[at]);
}
