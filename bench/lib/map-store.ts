/** Where turns of benches read and commit, without copies. */
import type { EntityAddress, OpenEntity } from "../../src/runtime/turns/entity-address.ts";
import type { Confirmed, Confirmation, Store } from "../../src/runtime/turns/ports.ts";
import type { EntityName } from "../../src/model/ids.ts";
import type { StateCommit } from "../../src/state/commit.ts";
import { Entity } from "../../src/state/entity.ts";

const confirmed: Confirmation = { type: "ok", copies: 1, synced: false, degraded: false };

/** Entities in a map; every change is confirmed at once. */
export class MapStore implements Store {
  readonly #entities = new Map<EntityName, Entity>();
  readonly #leadership = {};
  readonly remembersMore = true;
  #time = 0;

  open({ name }: EntityAddress): OpenEntity {
    let entity = this.#entities.get(name);
    if (entity === undefined) this.#entities.set(name, (entity = Entity.create(name)));
    const leadership = this.#leadership;
    return {
      entity,
      writer: 7,
      usedUp: 0,
      degraded: false,
      watermark: 0,
      copiesMax: 1,
      leadership,
    };
  }

  openCopy(): undefined {
    return undefined;
  }

  hasSeen(): boolean {
    return true;
  }

  logPositionOf(): undefined {
    return undefined;
  }

  commitAll(): never {
    throw new Error("no bench of bare turns has transactions");
  }

  writesDisks(): boolean {
    return false;
  }

  standingOf(): undefined {
    return undefined;
  }

  confirmTerm(_address: EntityAddress, _acks: unknown, turn: Confirmed): void {
    turn.confirmed(confirmed);
  }

  commit({ name }: EntityAddress, commit: StateCommit, _acks: unknown, turn: Confirmed): void {
    this.#entities.get(name)?.apply(commit);
    turn.confirmed(confirmed);
  }

  confirm(_address: EntityAddress, _acks: unknown, turn: Confirmed): void {
    turn.confirmed(confirmed);
  }

  hybridTime(): number {
    return ++this.#time;
  }

  timeAt(): number {
    return this.#time;
  }
}
