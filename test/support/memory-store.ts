/** Keeps entities in one table, as `Store` for turns: what a node does over replication. */
import type { OwnAcks } from "../../src/model/acks.ts";
import type { EntityName } from "../../src/model/ids.ts";
import type { LogPosition } from "../../src/model/log-position.ts";
import { nextHybridTime, type HybridTime } from "../../src/model/time.ts";
import type { Clock } from "../../src/platform/platform.ts";
import type { EntityAddress, OpenEntity } from "../../src/runtime/turns/entity-address.ts";
import type {
  Confirmed,
  CopyStanding,
  Confirmation,
  Store,
} from "../../src/runtime/turns/ports.ts";
import { Entity } from "../../src/state/entity.ts";
import type { StateCommit } from "../../src/state/commit.ts";

export class MemoryStore implements Store {
  readonly commits: StateCommit[] = [];
  readonly confirmAcks: OwnAcks[] = [];
  readonly commitAcks: OwnAcks[] = [];
  degraded = false;
  /** The state that every key would have without its unconfirmed commits, in degraded service. */
  confirmed: Entity | undefined = undefined;
  watermark = 0;
  remembersMore = true;
  copiesMax = 3;
  isServing = true;
  /** Owners that hold a copy for queries that may run anywhere; 0: there is none here. */
  copiesRead = 0;
  /** Up to here everything has been seen. */
  position = 5;
  /** Answers that a majority was asked to confirm as new. */
  freshCount = 0;
  leadership: object = {};
  /** Answers at once; otherwise `release` answers what is held back, in order. */
  /** Calls can be durable. */
  hasDisks = true;
  isImmediate = true;
  readonly #clock: Clock;
  readonly #entities = new Map<EntityName, Entity>();
  readonly #held: Confirmed[] = [];
  #lastTime: HybridTime = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get heldCount(): number {
    return this.#held.length;
  }

  entity(name: EntityName): Entity {
    let entity = this.#entities.get(name);
    if (entity === undefined) {
      entity = Entity.create(name);
      this.#entities.set(name, entity);
    }
    return entity;
  }

  open({ name }: EntityAddress): OpenEntity | undefined {
    if (!this.isServing) return undefined;
    const { degraded, confirmed, watermark, copiesMax, leadership } = this;
    const entity = this.entity(name);
    return { entity, writer: 7, usedUp: 0, degraded, confirmed, watermark, copiesMax, leadership };
  }

  openCopy({ name }: EntityAddress, seen: LogPosition | undefined): OpenEntity | undefined {
    const isBehind = seen !== undefined && !this.#isNewerThan(seen);
    if (this.copiesRead === 0 || isBehind) return undefined;
    const { copiesRead: heldBy, leadership } = this;
    const entity = this.entity(name);
    const metadata = { writer: 0, usedUp: 0, degraded: false, watermark: 0, copiesMax: 0 };
    return { entity, ...metadata, heldBy, leadership };
  }

  writesDisks(): boolean {
    return this.hasDisks;
  }

  hasSeen(_address: EntityAddress, seen: LogPosition): boolean {
    return this.#isNewerThan(seen);
  }

  logPositionOf(): LogPosition {
    return { term: { number: 1, process: "p#1" }, position: this.position };
  }

  standingOf(): CopyStanding {
    const term = { number: 1, process: "p#1" };
    return { shown: { term, position: this.position }, ownersSetAt: { term, position: 0 } };
  }

  #isNewerThan({ position }: LogPosition): boolean {
    return position <= this.position;
  }

  commit({ name }: EntityAddress, commit: StateCommit, acks: OwnAcks, turn: Confirmed): void {
    this.commits.push(commit);
    this.commitAcks.push(acks);
    this.entity(name).apply(commit);
    this.#hold(turn);
  }

  commitAll(
    _: EntityAddress,
    commits: readonly StateCommit[],
    acks: OwnAcks,
    turn: Confirmed,
  ): void {
    this.commits.push(...commits);
    this.commitAcks.push(acks);
    for (const commit of commits) this.entity(commit.entity).apply(commit);
    this.#hold(turn);
  }

  confirm(_address: EntityAddress, acks: OwnAcks, turn: Confirmed): void {
    this.confirmAcks.push(acks);
    this.#hold(turn);
  }

  confirmTerm(address: EntityAddress, acks: OwnAcks, turn: Confirmed): void {
    this.freshCount += 1;
    this.confirm(address, acks, turn);
  }

  hybridTime(): HybridTime {
    this.#lastTime = nextHybridTime(this.#lastTime, this.#clock.wallNow());
    return this.#lastTime;
  }

  timeAt(): HybridTime {
    return nextHybridTime(0, this.#clock.wallNow());
  }

  /** Answers everything that is held back. */
  release(
    outcome: Confirmation = { type: "ok", copies: 2, synced: false, degraded: this.degraded },
  ): void {
    for (const turn of this.#held.splice(0)) turn.confirmed(outcome);
  }

  #hold(turn: Confirmed): void {
    if (this.isImmediate)
      turn.confirmed({ type: "ok", copies: 2, synced: false, degraded: this.degraded });
    else this.#held.push(turn);
  }
}
