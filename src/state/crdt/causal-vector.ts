/**
 * The version vector of an entity: how many commits of each writer it includes. It is the causal
 * context of all dot stores of the entity (Almeida, Shoker, Baquero, "Delta state replicated data
 * types", 2018): a dot (writer, sequence) that the vector covers but a store lacks was removed; one
 * that it does not cover was never seen.
 *
 * Most entities have one writer, whose entry is stored in the vector object itself. Several are one
 * flat array of (writer, sequence) pairs, ascending by writer; a `Map` would cost as much memory as
 * the rest of the entity.
 */
import type { WriterId } from "../../model/ids.ts";
import { isTermWriter } from "../../model/writer.ts";
import { highHalf, joinHalves, lowHalf } from "../encoding/halves.ts";
import { joinedPast, noPast, pastAfter, type PastWriters } from "./past-writers.ts";

export class CausalVector {
  /** The upper bits of the writer id, while the vector has only one writer. */
  #writerHigh = 0;
  #writerLow = 0;
  #sequence = 0;
  /**
   * The vector as flat (writer, sequence) pairs, or `undefined` while it has at most one writer.
   */
  #pairs: number[] | undefined = undefined;
  #past: PastWriters | undefined;

  /**
   * Creates a version vector that takes ownership of `pairs`.
   * @param pairs flat (writer, sequence) pairs, ascending by writer, with sequences ≥ 1
   */
  constructor(pairs?: number[], past?: PastWriters) {
    this.#past = past;
    if (pairs !== undefined) this.#keep(pairs);
  }

  /** The vector as flat (writer, sequence) pairs, ascending by writer. Do not modify the array. */
  get pairs(): readonly number[] {
    if (this.#pairs !== undefined) return this.#pairs;
    return this.#sequence === 0 ? noPairs : [this.#sole, this.#sequence];
  }

  /** The number of writers in the vector. An empty vector also reports 1. */
  get writerCount(): number {
    return this.#pairs === undefined ? 1 : this.#pairs.length / 2;
  }

  /**
   * The record of former primaries' writer ids that were removed (retired) from this vector to keep
   * it small. Usually `undefined`.
   */
  get past(): PastWriters | undefined {
    return this.#past;
  }

  get hasRetired(): boolean {
    return this.#past !== undefined && this.#past.left.length > 0;
  }

  /**
   * The sequence number of the latest commit by `writer` that this vector includes, or 0 if none.
   */
  get(writer: WriterId): number {
    const pairs = this.#pairs;
    if (pairs === undefined) return this.#sole === writer ? this.#sequence : 0;
    for (let index = 0; index < pairs.length; index += 2) {
      if (pairs[index] === writer) return asInteger(pairs[index + 1]!);
    }
    return 0;
  }

  /**
   * Whether the vector includes the given commit. All commits of a writer that was recently retired
   * (pruned from the vector) count as included.
   */
  covers(writer: WriterId, sequence: number): boolean {
    return this.get(writer) >= sequence || this.hasLeft(writer);
  }

  /**
   * Whether `writer` was recently retired (pruned from the vector after its term ended). If so,
   * this copy has all its commits.
   */
  hasLeft(writer: WriterId): boolean {
    // eslint-disable-next-line @typescript-eslint/prefer-optional-chain -- a chain could give undefined
    return this.#past !== undefined && this.#past.left.includes(writer);
  }

  /**
   * Whether this copy has a commit that an incoming operation has seen. Unlike `covers`, this
   * assumes that a primary's writer id that is missing from a pruned vector was pruned long ago.
   * That is safe because primaries' commits are replicated in order, so this copy received the
   * commit before the operation.
   */
  includes(writer: WriterId, sequence: number): boolean {
    if (this.get(writer) >= sequence) return true;
    return this.hasRetired && isTermWriter(writer) && this.get(writer) === 0;
  }

  /** Raises the entry of `writer` to at least `sequence`. */
  advance(writer: WriterId, sequence: number): void {
    if (this.#pairs !== undefined) advanceIn(this.#pairs, writer, sequence);
    else if (this.#sequence === 0) this.#become(writer, sequence);
    else if (this.#sole !== writer) {
      this.#pairs = [this.#sole, this.#sequence];
      advanceIn(this.#pairs, writer, sequence);
    } else if (this.#sequence < sequence) this.#sequence = sequence;
  }

  join(other: CausalVector): void {
    const { pairs } = other;
    for (let index = 0; index < pairs.length; index += 2) {
      this.advance(pairs[index]!, asInteger(pairs[index + 1]!));
    }
    if (this.#past === undefined && other.#past === undefined) return;
    const past = joinedPast(this.#past ?? noPast, other.#past ?? noPast);
    this.#past = past;
    this.#keep(pairsOf(this.pairs, (writer) => !past.left.includes(writer)));
  }

  /** Removes the writers of ended terms from the vector, and records them as retired. */
  retire(writers: readonly WriterId[]): void {
    const { pairs } = this;
    const leaving = pairsOf(pairs, (writer) => writers.includes(writer));
    if (leaving.length === 0) return;
    this.#past = pastAfter(this.#past ?? noPast, leaving);
    this.#keep(pairsOf(pairs, (writer) => !writers.includes(writer)));
  }

  /** Permanently turns off the pruning (retirement) of old writers from this vector. */
  keepAll(): void {
    if (this.#past?.stays !== true) this.#past = { ...(this.#past ?? noPast), stays: true };
  }

  clone(): CausalVector {
    const copy = new CausalVector(this.#pairs?.slice(), this.#past);
    copy.#writerHigh = this.#writerHigh;
    copy.#writerLow = this.#writerLow;
    copy.#sequence = this.#sequence;
    return copy;
  }

  toMap(): Map<WriterId, number> {
    const { pairs } = this;
    const map = new Map<WriterId, number>();
    for (let index = 0; index < pairs.length; index += 2) {
      map.set(pairs[index]!, pairs[index + 1]!);
    }
    return map;
  }

  get #sole(): WriterId {
    return joinHalves(this.#writerHigh, this.#writerLow);
  }

  #keep(pairs: number[]): void {
    this.#pairs = pairs.length > 2 ? pairs : undefined;
    this.#become(pairs[0] ?? 0, asInteger(pairs[1] ?? 0));
  }

  #become(writer: WriterId, sequence: number): void {
    this.#writerHigh = highHalf(writer);
    this.#writerLow = lowHalf(writer);
    this.#sequence = sequence;
  }
}

const noPairs: readonly number[] = [];

/**
 * Returns the same number, in V8's form for small integers if it fits. An array with writer ids holds
 * all its numbers as fractions. One such sequence would change the layout of every object that it
 * reaches, and V8 would compile the whole path of a call again after the first takeover.
 */
function asInteger(sequence: number): number {
  return sequence <= 0x7fffffff ? sequence | 0 : sequence;
}

function pairsOf(pairs: readonly number[], isWanted: (writer: WriterId) => boolean): number[] {
  const wanted: number[] = [];
  for (let index = 0; index < pairs.length; index += 2) {
    if (isWanted(pairs[index]!)) wanted.push(pairs[index]!, pairs[index + 1]!);
  }
  return wanted;
}

function advanceIn(pairs: number[], writer: WriterId, sequence: number): void {
  let index = 0;
  while (index < pairs.length && pairs[index]! < writer) index += 2;
  if (pairs[index] !== writer) pairs.splice(index, 0, writer, sequence);
  else if (pairs[index + 1]! < sequence) pairs[index + 1] = sequence;
}
