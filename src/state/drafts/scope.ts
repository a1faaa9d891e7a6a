/**
 * What all parts of one draft or view share: the underlying entity, the writer, and whether reading
 * and writing are (still) allowed.
 */
import { DataError } from "../../model/data-error.ts";
import { LatticeError } from "../../model/error.ts";
import type { WriterId } from "../../model/ids.ts";
import type { Copies } from "./copies.ts";
import type { StateNode } from "../crdt/dict-node.ts";
import type { DocumentDraft } from "./document-draft.ts";
import type { Entity } from "../entity.ts";

/** Encoded bytes of an entity's scalars. */
export const scalarBytesMax = 1024 * 1024;

export class Scope {
  readonly entity: Entity;
  readonly writer: WriterId;
  /** The document as this turn sees it; made when a text is first written. */
  document: DocumentDraft | undefined;
  /** Made when a handler first reads an object, an array or bytes. */
  copies: Copies | undefined;
  /** Nothing of the entity is seen: it has expired, or this turn has deleted it. */
  isBlank: boolean;
  /** Whether this turn has deleted the entity. */
  isDeleted = false;
  /** Whether this turn has begun a write to a field. */
  isWritten = false;
  #isRevoked = false;
  #growth = 0;

  constructor(entity: Entity, writer: WriterId, isBlank: boolean) {
    this.entity = entity;
    this.writer = writer;
    this.isBlank = isBlank;
  }

  /** An upper bound of the estimated bytes that this turn's writes add to the scalars. */
  get growth(): number {
    return this.#growth;
  }

  /** The committed field as this turn sees it, without its changes. */
  committed(field: string): StateNode | undefined {
    return this.isBlank ? undefined : this.entity.contents.get(field);
  }

  /** @throws LatticeError `cancelled` after `revoke`. */
  checkReadable(): void {
    if (!this.#isRevoked) return;
    throw new LatticeError(
      "cancelled",
      `${this.entity.name}: this turn is over; its state cannot be used any more`,
    );
  }

  /** @throws LatticeError `cancelled` after `revoke`, `invalid_argument` through a view */
  checkWritable(isWritable: boolean): void {
    this.checkReadable();
    this.isWritten ||= isWritable;
    if (isWritable) return;
    const problem = "queries cannot write; change state in a handler";
    throw new DataError("invalid_argument", this.entity.name, problem);
  }

  /**
   * Counts the bytes of a write, less those of the turn's own write that it replaces.
   * @throws LatticeError `too_large` if one turn writes too much; the bytes are then not counted
   */
  grow(bytes: number): void {
    const growth = this.#growth + bytes;
    if (growth > scalarBytesMax) throw tooLarge(this.entity.name, growth);
    this.#growth = growth;
  }

  /** Disables all handles. */
  revoke(): void {
    this.#isRevoked = true;
    this.document?.release();
  }
}

export function tooLarge(name: string, bytes: number): DataError {
  const most = scalarBytesMax.toLocaleString("en-US");
  const what = `its state would take ${bytes.toLocaleString("en-US")} of ${most} bytes`;
  return new DataError("too_large", name, `${what}; spread it over more keys`);
}
