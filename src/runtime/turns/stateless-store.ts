/**
 * The store for stateless functions: a single empty entity that every node serves, with no
 * replication to wait for.
 */
import { assert } from "../../model/assert.ts";
import type { OwnAcks } from "../../model/acks.ts";
import type { HybridTime } from "../../model/time.ts";
import { Entity } from "../../state/entity.ts";
import type { EntityAddress, OpenEntity } from "./entity-address.ts";
import type { Confirmed, Confirmation, Store } from "./ports.ts";

const done: Confirmation = { type: "ok", copies: 0, synced: false, degraded: false };

export class StatelessStore implements Store {
  readonly #store: Pick<Store, "timeAt">;
  readonly #nothing: OpenEntity = {
    entity: Entity.create("(stateless)"),
    writer: 1,
    usedUp: 0,
    degraded: false,
    watermark: 0,
    copiesMax: Infinity,
    leadership: {},
  };

  /** Always true, because stateless calls take no room in a dedupe table. */
  readonly remembersMore = true;

  /** @param store provides the time */
  constructor(store: Pick<Store, "timeAt">) {
    this.#store = store;
  }

  open(): OpenEntity {
    return this.#nothing;
  }

  openCopy(): OpenEntity {
    return this.#nothing;
  }

  /** Always true: without state, this store cannot lag behind what a session has read. */
  hasSeen(): boolean {
    return true;
  }

  logPositionOf(): undefined {
    return undefined;
  }

  commit(): void {
    assert(false, "a function without state has made a change");
  }

  commitAll(): void {
    this.commit();
  }

  writesDisks(): boolean {
    return true;
  }

  confirm(_address: EntityAddress, _acks: OwnAcks, turn: Confirmed): void {
    turn.confirmed(done);
  }

  confirmTerm(_address: EntityAddress, _acks: OwnAcks, turn: Confirmed): void {
    turn.confirmed(done);
  }

  standingOf(): undefined {
    return undefined;
  }

  /**
   * Reads the time without issuing a timestamp, because a node serves stateless functions before it
   * knows the cluster's time.
   */
  hybridTime(now: number): HybridTime {
    return this.#store.timeAt(now);
  }

  timeAt(now: number): HybridTime {
    return this.#store.timeAt(now);
  }
}
