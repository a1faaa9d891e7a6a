/**
 * A reader's position in a feed. A cursor holds an event's number and timestamp, because numbers
 * repeat when an entity is recreated or a cluster loses its last commits.
 */
import { hash53 } from "../../codec/hash53.ts";
import { LatticeError } from "../../model/error.ts";
import { shown } from "../../model/shown.ts";
import type { EntityName } from "../../model/ids.ts";
import { Siv } from "../../platform/node/siv.ts";
import type { Platform } from "../../platform/platform.ts";
import type { Feed } from "../../state/envelope/feed.ts";

export interface Cursor {
  readonly number: number;
  readonly stamp: number;
  /** Shows that the cursor was handed out, since a number and a time can be guessed. It may be "". */
  readonly proof: string;
}

const pattern = /^([0-9a-z]{1,11})\.([0-9a-z]{1,11})(?:\.([0-9a-z]{1,11}))?$/;

export function cursorOf(feed: Feed, number: number): string {
  const position = `${number.toString(36)}.${feed.stampOf(number)!.toString(36)}`;
  const proof = proofOf(feed, number);
  return proof === "" ? position : `${position}.${proof}`;
}

/**
 * Reads the option `after`, and returns `undefined` if it is absent or "now".
 * @throws LatticeError `invalid_argument`
 */
export function parseCursor(cursor: unknown): Cursor | undefined {
  if (cursor === undefined || cursor === "now") return undefined;
  const [, number, stamp, proof = ""] =
    (typeof cursor === "string" ? pattern.exec(cursor) : null) ?? [];
  if (number === undefined || stamp === undefined) {
    const message = `after must be the cursor of an event or "now", got ${shown(cursor)}`;
    throw new LatticeError("invalid_argument", `events: ${message}`);
  }
  return { number: parseInt(number, 36), stamp: parseInt(stamp, 36), proof };
}

/** Whether a cursor was handed out for an event that the feed still has. */
export function isProven(feed: Feed, { number, proof }: Cursor): boolean {
  return proof !== "" && proof === proofOf(feed, number);
}

/**
 * Proves the cursors that stand before a feed's first event, where no event can. Only the node that has
 * handed one out knows it again.
 */
export class StartProofs {
  readonly #ids: Platform["ids"];
  #cipher: Siv | undefined;

  constructor(ids: Platform["ids"]) {
    this.#ids = ids;
  }

  /** Adds a proof to a cursor that has none. */
  added(name: EntityName, cursor: string): string {
    const { number, proof } = parseCursor(cursor)!;
    return proof === "" ? `${cursor}.${this.#proofOf(name, number)}` : cursor;
  }

  holds(name: EntityName, { number, proof }: Cursor): boolean {
    return proof === this.#proofOf(name, number);
  }

  #proofOf(name: EntityName, number: number): string {
    this.#cipher ??= new Siv(this.#ids.unique() + this.#ids.unique());
    const sealed = this.#cipher.encrypt(Buffer.from(`${number} ${name}`));
    return Buffer.from(sealed).readUIntBE(0, 6).toString(36);
  }
}

/** A hash of the event's number and of the random ids in its trace, which readers are not shown. */
function proofOf(feed: Feed, number: number): string {
  const event = feed.event(number);
  return event === undefined ? "" : hash53(`${number} ${event.trace}`).toString(36);
}
