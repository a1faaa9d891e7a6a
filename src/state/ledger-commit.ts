/** Makes a commit that does nothing but change an entity's ledger. */
import type { WriterId } from "../model/ids.ts";
import type { Value } from "../model/value.ts";
import { StateCommit } from "./commit.ts";
import type { EntityParts } from "./entity-parts.ts";
import { neverChanged } from "./housekeeping.ts";
import { ledgerChange } from "./envelope/ledger.ts";

type Written = EntityParts & { sequenceOf(writer: WriterId): number };

/** An entity, and the writer that numbers its next commit. */
export interface Target<E = Written> {
  readonly entity: E;
  readonly writer: WriterId;
  /** The highest sequence number that the writer may have used on a reaped entity of that name. */
  readonly usedUp: number;
}

/** Returns the commit that writes an entry of the ledger, or removes it if there is no value. */
export function ledgerCommit(target: Target, id: string, value?: Value): StateCommit {
  const { entity, writer, usedUp } = target;
  const { name, incarnation } = entity;
  const hybridTime = Math.max(entity.hybridTime, neverChanged);
  const last = entity.sequenceOf(writer);
  const operations = [ledgerChange(entity, writer, id, value)];
  return new StateCommit(
    { entity: name, writer, sequence: (last || usedUp) + 1 },
    { incarnation, hybridTime, operations, begins: last === 0 && usedUp > 0 },
  );
}
