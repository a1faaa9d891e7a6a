/**
 * The checksums of a copy at one position, computed in slices while the copy moves on. What an
 * entity adds to them is saved just before the entity changes.
 */
import { hashText } from "../../model/hash-text.ts";
import type { EntityName } from "../../model/ids.ts";
import { limits } from "../timing.ts";
import { addModulo, digestPart } from "./copy-digest.ts";

/** What passing over a name, taking a digest and hashing an entity's contents count as, in keys. */
const cost = { name: 1 / 4, digest: 3, contents: 8 };

/** The entities at the checksum's position, and their committed states now. */
export interface ChecksumSource {
  /** The digest of all entities but `undigested`. */
  readonly digest: number;
  readonly undigested: readonly EntityName[];
  names(): Iterable<EntityName>;
  digestOf(name: EntityName): number | undefined;
  loadHash(name: EntityName): number | undefined;
  /** The hashes leave out the call records that expired before this; `undefined` while it moves. */
  watermark(): number | undefined;
}

interface Saved {
  readonly digest: number | undefined;
  readonly hash: number | undefined;
}

export class Checksum {
  readonly position: number;
  /** The share of the entities whose contents are summed too, if any. */
  readonly share: number | undefined;
  phase: "waiting" | "summing" | "done" = "waiting";
  digest = 0;
  /** The sum of the share's contents. There is none if the watermark has moved meanwhile. */
  contentSum: number | undefined = undefined;
  readonly #saved = new Map<EntityName, Saved>();
  #source: ChecksumSource | undefined = undefined;
  #steps: Iterator<void> | undefined = undefined;
  #budget = 0;

  constructor(position: number, share: number | undefined) {
    this.position = position;
    this.share = share;
  }

  /** Call this when exactly the positions up to `position` are applied. */
  begin(source: ChecksumSource): void {
    const watermark = source.watermark();
    const hasContents = this.share !== undefined && watermark !== undefined;
    this.#source = source;
    this.#steps = this.#sum(source, hasContents ? [...source.names()] : undefined, watermark);
    this.phase = "summing";
  }

  /** Call this before an entity changes. */
  preserve(name: EntityName): void {
    const source = this.#source;
    if (source === undefined || this.#saved.has(name)) return;
    const hash = this.#isInShare(name) ? source.loadHash(name) : undefined;
    this.#saved.set(name, { digest: source.digestOf(name), hash });
  }

  /** Does the work of so many keys. It may read the disk. */
  step(keyCount: number): void {
    this.#budget = keyCount;
    this.#steps?.next();
  }

  *#sum(source: ChecksumSource, names: readonly EntityName[] | undefined, watermark?: number) {
    // The contents come first, to be done before the watermark moves.
    const sum = names && (yield* this.#sumContents(source, names));
    if (source.watermark() === watermark) this.contentSum = sum;
    this.digest = source.digest;
    for (const name of source.undigested) {
      const saved = this.#saved.get(name);
      this.digest = add(this.digest, name, saved ? saved.digest : source.digestOf(name));
      if ((this.#budget -= cost.digest) < 0) yield;
    }
    this.#saved.clear();
    this.#source = this.#steps = undefined;
    this.phase = "done";
  }

  *#sumContents(source: ChecksumSource, names: readonly EntityName[]): Generator<void, number> {
    let sum = 0;
    for (const name of names) {
      if (this.#isInShare(name)) {
        const saved = this.#saved.get(name);
        sum = add(sum, name, saved ? saved.hash : source.loadHash(name));
        this.#budget -= cost.contents;
      }
      if ((this.#budget -= cost.name) < 0) yield;
    }
    return sum;
  }

  #isInShare(name: EntityName): boolean {
    return hashText(name) % limits.contentShares === this.share;
  }
}

function add(sum: number, name: EntityName, part: number | undefined): number {
  return part === undefined ? sum : addModulo(sum, digestPart(name, part));
}
