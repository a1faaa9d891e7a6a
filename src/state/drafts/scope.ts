/**
 * What all parts of one draft or view share: the underlying entity, the writer, and whether reading
 * and writing are (still) allowed.
 */
import { DataError } from "../../model/data-error.ts";
import { LatticeError } from "../../model/error.ts";
import type { WriterId } from "../../model/ids.ts";
import type { Copies } from "./copies.ts";
import { isPresent, type StateNode } from "../crdt/dict-node.ts";
import type { DocumentDraft } from "../documents/document-draft.ts";
import type { HiddenColumns } from "./hidden-columns.ts";
import type { Entity } from "../entity.ts";
import type { Path } from "../operation.ts";
import type { CursorCipher } from "../tables/row-page.ts";
import { TableBudget } from "./table-budget.ts";

/** The limit on an entity's encoded state, excluding tables, texts, lists and documents. */
export const scalarBytesMax = 1024 * 1024;

export class Scope {
  entity: Entity;
  readonly writer: WriterId;
  /** The document as this turn sees it; made when a text is first written. */
  document: DocumentDraft | undefined;
  /**
   * Tracks the copies of state values that were given to the handler. Created when the handler
   * first reads an object, array or bytes.
   */
  copies: Copies | undefined;
  /** Whether code has got the writable state, and so may write back what it reads. */
  mayWrite = false;
  /** Made when such code first reads a value that its schema changes. */
  hiddenColumns: HiddenColumns | undefined;
  /** Encrypts the cursors of tables, if a handler or a query uses this scope. */
  cursors: CursorCipher | undefined = undefined;
  /**
   * How the schemas of fields apply. `migrate` may meet and write older forms, so it sees all that is
   * stored, and its writes are checked when it ends. An operator reads values as they are `stored`.
   */
  schemas: "checked" | "migrating" | "stored" = "checked";
  /** The size of this turn's changes to tables; made when first needed. */
  tableBudgetIfAny: TableBudget | undefined;
  /** Whether the committed state is hidden, because it has expired or this turn has deleted it. */
  isBlank: boolean;
  /** Whether this turn has deleted the entity. */
  isDeleted = false;
  /** Whether this turn has begun a write to a field, after its last deletion of the entity. */
  isWritten = false;
  writeCount = 0;
  /** In degraded service, the entity without the unconfirmed commits that a merge may drop. */
  confirmed: Entity | undefined = undefined;
  /** The removals that find nothing now, but will if unconfirmed commits are dropped. */
  latentRemovals: Path[] | undefined = undefined;
  #isRevoked = false;
  #growth = 0;

  constructor(entity: Entity, writer: WriterId, isBlank: boolean) {
    this.entity = entity;
    this.writer = writer;
    this.isBlank = isBlank;
  }

  /** Continues on the result of an earlier draft, whose changes count towards this turn's limits. */
  buildOn(entity: Entity, earlier: Scope): void {
    this.entity = entity;
    this.tableBudgetIfAny = earlier.tableBudgetIfAny;
    this.isWritten ||= earlier.isWritten;
    this.#growth += earlier.growth;
  }

  /** Notes that the handler has asked to remove a place, or one key of it. */
  noteRemoval(place: Path, key?: string): void {
    this.copies?.noteWrite(key === undefined ? place : [...place, key]);
    this.hiddenColumns?.forget(key === undefined ? place : [...place, key]);
    if (this.confirmed === undefined) return;
    const path = key === undefined ? place : [...place, key];
    if (isPresent(this.confirmed.contents.at(path)) && !isPresent(this.entity.contents.at(path)))
      (this.latentRemovals ??= []).push(path);
  }

  /**
   * An upper bound on how much this turn's writes add to the estimated size of the entity's scalar
   * fields, in bytes.
   */
  get growth(): number {
    return this.#growth;
  }

  get tableBudget(): TableBudget {
    return (this.tableBudgetIfAny ??= new TableBudget(this.entity.name));
  }

  /**
   * A field's committed content, without this turn's writes; `undefined` after expiry or deletion.
   */
  committed(field: string): StateNode | undefined {
    return this.isBlank ? undefined : this.entity.contents.get(field);
  }

  /** Checks that the turn is still running. @throws LatticeError `cancelled` after `revoke` */
  checkReadable(): void {
    if (!this.#isRevoked) return;
    throw new LatticeError(
      "cancelled",
      `${this.entity.name}: this turn is over; its state cannot be used any more`,
    );
  }

  /**
   * Checks that the state may be written, and marks the turn as having written.
   * @throws LatticeError `cancelled` after `revoke`, `invalid_argument` for a read-only handle
   */
  checkWritable(isWritable: boolean): void {
    if (isWritable && !this.#isRevoked) {
      this.isWritten = true;
      this.writeCount += 1;
      return;
    }
    this.checkReadable();
    const problem = "queries cannot write; change state in a handler";
    throw new DataError("invalid_argument", this.entity.name, problem);
  }

  /**
   * Adds to the bytes that this turn has written. `bytes` is negative if it shrinks an earlier
   * write.
   * @throws LatticeError `too_large` if the turn writes too much; the bytes are then not counted
   */
  grow(bytes: number): void {
    const growth = this.#growth + bytes;
    if (growth > scalarBytesMax) throw tooLarge(this.entity.name, growth);
    this.#growth = growth;
  }

  /** Ends the turn's access to the state: from now on, every handle throws `cancelled`. */
  revoke(): void {
    this.#isRevoked = true;
    this.document?.release();
  }
}

export function tooLarge(name: string, bytes: number): DataError {
  const most = scalarBytesMax.toLocaleString("en-US");
  const what = `its state would take ${bytes.toLocaleString("en-US")} of ${most} bytes`;
  const advice = "spread it over more keys, or keep the entries of a large map in a crdt.table()";
  return new DataError("too_large", name, `${what}; ${advice}`);
}
