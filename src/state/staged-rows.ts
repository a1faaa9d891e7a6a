/**
 * The rows of a load (`whole-tables.ts`), while they arrive at the primary. They are no part of the
 * entity until the commit that replaces its state takes them all along.
 */
import type { EntityName, WriterId } from "../model/ids.ts";
import type { HybridTime } from "../model/time.ts";
import { StateCommit } from "./commit.ts";
import { failedTasksField, isTableField } from "./crdt/field-tag.ts";
import { OperationList } from "./operation-list.ts";
import type { EntityParts } from "./entity-parts.ts";
import { Entity } from "./entity.ts";
import { Outbox } from "./envelope/outbox.ts";
import type { ParkedSend } from "./envelope/parked-sends.ts";
import { parkedPart, partSize, sendsIn } from "./load-parts.ts";
import { performCommit } from "./operation-effects.ts";
import { collectFields } from "./whole-state.ts";
import type { StoredRow } from "./whole-tables.ts";

export class StagedRows {
  /** The writer of the commit that will take the rows. */
  readonly writer: WriterId;
  readonly #holder: Entity;
  readonly #hybridTime: HybridTime;

  constructor(name: EntityName, writer: WriterId, hybridTime: HybridTime) {
    this.writer = writer;
    this.#holder = Entity.create(name);
    this.#hybridTime = hybridTime;
  }

  sizeOf(part: string): number {
    return partSize(this.#holder, part);
  }

  add(part: string, rows: readonly StoredRow[]): void {
    if (part === parkedPart) return park(this.#holder, sendsIn(rows));
    const values = Object.fromEntries(rows);
    const fields = isTableField(part)
      ? { [part]: values }
      : { [failedTasksField]: { failed: { [part]: values } } };
    // The rows begin a new incarnation. So they may all count as their writer's first commit, which any later one covers.
    const id = { entity: this.#holder.name, writer: this.writer, sequence: 1 };
    const operations = new OperationList();
    collectFields(fields, operations, id.sequence);
    const body = { incarnation: 0, hybridTime: this.#hybridTime, begins: false };
    performCommit(this.#holder, new StateCommit(id, { ...body, operations: operations.take() }));
  }

  /**
   * Adds the rows to a commit that begins a new incarnation of `entity`.
   * @param kept the keys of fields that the new incarnation takes over as they are
   */
  addTo(commit: StateCommit, entity: Entity, kept: readonly string[]): void {
    const whole = entity.clone();
    whole.apply(commit);
    const old = entity.contents.entries(false).filter(([field]) => kept.includes(field));
    for (const [field, node] of [...old, ...this.#holder.contents.entries(false)])
      whole.contents.put(field, node);
    park(whole, this.#holder.outbox.parked.sends);
    commit.whole = whole.encodeChunked();
  }
}

function park(entity: EntityParts, sends: Iterable<ParkedSend>): void {
  for (const send of sends) {
    const outbox = (entity.outboxIfAny ??= new Outbox());
    outbox.add(send);
    outbox.park(send, send);
  }
}
