/**
 * Interns names that repeat (functions, handlers, callers, nodes, processes): each is sent once
 * over a link, and as a small number afterwards. Each direction of a connection has a table. The
 * sender assigns the slots and states them with the first use of a name, in the same ordered stream
 * as the messages, so the two ends cannot disagree. The table is bounded; when it is full, the
 * oldest slot is reused.
 *
 * On the wire a name is one varint: 0 is the empty name, 1 is followed by a string that gets no
 * slot, 2 + 2 · slot is the name in that slot, 3 + 2 · slot puts the string that follows into it.
 */
import type { ByteReader } from "../../codec/byte-reader.ts";
import type { ByteWriter } from "../../codec/byte-writer.ts";
import { MalformedBytes } from "../../codec/malformed.ts";
import { fitsUtf8 } from "../../codec/utf8.ts";
import { LatticeError } from "../../model/error.ts";

/** The limits of the table of interned names, for one direction of one connection. */
export interface NameLimits {
  readonly namesMax: number;
  readonly nameBytesMax: number;
}

/** The maximum size of any name on the wire, interned or not. */
const inlineNameBytesMax = 1024;

const emptyName = 0;
const inlineName = 1;
const firstSlot = 2;

export class SenderNames {
  readonly #slots = new Map<string, number>();
  readonly #names: string[] = [];
  /**
   * The table slots of the names first interned by the message being written. If the message is
   * discarded, these names must be forgotten.
   */
  readonly #fresh: number[] = [];
  #next = 0;
  #limits: NameLimits;

  constructor(limits: NameLimits) {
    this.#limits = limits;
  }

  /** Changes the limits of the name table. This is allowed only before any name is interned. */
  setLimits(limits: NameLimits): void {
    this.#limits = limits;
  }

  write(to: ByteWriter, name: string): void {
    const slot = this.#slots.get(name);
    if (slot !== undefined) to.varint(firstSlot + 2 * slot);
    else if (name === "") to.varint(emptyName);
    else if (fitsUtf8(name, this.#limits.nameBytesMax)) this.#define(to, name);
    else this.writeInline(to, name);
  }

  /** Writes a name without interning it, for names that are unlikely to repeat. */
  writeInline(to: ByteWriter, name: string): void {
    if (!fitsUtf8(name, inlineNameBytesMax)) {
      const most = String(inlineNameBytesMax);
      throw new LatticeError("invalid_argument", `a name is longer than ${most} bytes`);
    }
    to.varint(name === "" ? emptyName : inlineName);
    if (name !== "") to.string(name);
  }

  #define(to: ByteWriter, name: string): void {
    const slot = this.#next;
    this.#next = (slot + 1) % this.#limits.namesMax;
    const previous = this.#names[slot];
    if (previous !== undefined) this.#slots.delete(previous);
    this.#names[slot] = name;
    this.#slots.set(name, slot);
    this.#fresh.push(slot);
    to.varint(firstSlot + 2 * slot + 1);
    to.string(name);
  }

  /** Keeps the names that the current message interned, now that it is fully written. */
  keep(): void {
    if (this.#fresh.length > 0) this.#fresh.length = 0;
  }

  /** Forgets the names that a discarded message interned, as the receiver will never see them. */
  forget(): void {
    for (const slot of this.#fresh) {
      this.#slots.delete(this.#names[slot]!);
      this.#names[slot] = "";
    }
    // Slots are filled in order, so the next name takes the first of these.
    this.#next = this.#fresh[0] ?? this.#next;
    this.#fresh.length = 0;
  }
}

export class ReceiverNames {
  readonly #names: string[] = [];
  #limits: NameLimits;

  constructor(limits: NameLimits) {
    this.#limits = limits;
  }

  setLimits(limits: NameLimits): void {
    this.#limits = limits;
  }

  /**
   * Reads a name, which may refer to or fill a slot of the link's name table.
   * @throws MalformedBytes for an empty slot, or one beyond the limits
   */
  read(from: ByteReader): string {
    const code = from.varint();
    if (code === emptyName) return "";
    if (code === inlineName) return from.string(inlineNameBytesMax);
    const slot = Math.floor((code - firstSlot) / 2);
    if (code % 2 === 0) {
      const name = this.#names[slot];
      if (name === undefined) throw new MalformedBytes(`uses the unknown name ${slot}`);
      return name;
    }
    // Slots are filled in order, so a gap is an error too.
    if (slot >= this.#limits.namesMax || slot > this.#names.length) {
      throw new MalformedBytes(`puts a name into slot ${slot}`);
    }
    const name = from.string(this.#limits.nameBytesMax);
    this.#names[slot] = name;
    return name;
  }
}
