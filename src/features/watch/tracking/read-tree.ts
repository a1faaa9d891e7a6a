/**
 * What a host knows of the reads of one watched query: the tags of its latest run and of the nested
 * queries below that, on all nodes. It decides which results may be reused. This is pure.
 */
import type { NodeId } from "../../../model/ids.ts";
import { isMark, isReusing, runOf, tagAbove, tagOfRun, type ReadTag } from "./read-tags.ts";

/** How long a result may be reused. Any query may have read an outside service. */
export const reuseMs = { any: 60_000, withTime: 10_000 };

/** A run, a nested query or a mark. */
interface Read {
  /** The nodes that have reported holding the tag. */
  readonly holders: NodeId[];
  /** What the query has called or reused. A reused result may be below several queries. */
  readonly below: Read[];
  /** When the run began in which the query ran. */
  readonly beganAt: number;
  /** The time from which neither this result nor any that is built on it may be reused. */
  endsAt: number;
  /** The number of the latest run whose result is built on this one. */
  usedIn: number;
}

/** Has a node drop what it holds under a tag. */
export type Release = (node: NodeId, tag: ReadTag) => void;

export class ReadTree {
  readonly series: string;
  readonly #release: Release;
  readonly #reads = new Map<ReadTag, Read>();
  #run = 0;
  #runName = "";

  constructor(series: string, release: Release) {
    this.series = series;
    this.#release = release;
  }

  /** Whether the nested queries of these runs have tags of their own. */
  get isReusing(): boolean {
    return isReusing(this.series);
  }

  /** Begins a run, and returns its tag. The results of the last one stay until `endRun`. */
  beginRun(host: NodeId, now: number): ReadTag {
    const tag = tagOfRun(this.series, ++this.#run, host);
    this.#runName = runOf(tag);
    this.#reads.set(tag, { holders: [], below: [], beganAt: now, endsAt: now, usedIn: this.#run });
    return tag;
  }

  /** Releases all that the latest run has not used. */
  endRun(): void {
    for (const [tag, read] of this.#reads) if (read.usedIn !== this.#run) this.#drop(tag, read);
  }

  clear(): void {
    for (const [tag, read] of this.#reads) this.#drop(tag, read);
  }

  /** Notes that a node holds a tag. Returns false if the tag is no longer needed. */
  held(tag: ReadTag, node: NodeId): boolean {
    const read = this.#find(tag);
    if (read?.holders.includes(node) === false) read.holders.push(node);
    return read !== undefined;
  }

  isHeldBy(node: NodeId): boolean {
    for (const { holders } of this.#reads.values()) if (holders.includes(node)) return true;
    return false;
  }

  /** Notes that something read under a tag has changed. Returns whether the latest run has used it. */
  changed(tag: ReadTag): boolean {
    const read = this.#find(tag);
    if (read !== undefined) read.endsAt = -Infinity;
    return read?.usedIn === this.#run;
  }

  /** Whether a result is from an earlier run, and nothing at or below it has changed or is too old. */
  mayReuse(tag: ReadTag, now: number): boolean {
    const read = this.#find(tag);
    return read !== undefined && runOf(tag) !== this.#runName && lasts(read, now);
  }

  /** Makes a result part of the latest run if it may be reused, and returns whether it has. */
  reuse(caller: ReadTag, tag: ReadTag, now: number): boolean {
    const above = this.#find(caller);
    if (above?.usedIn !== this.#run || !this.mayReuse(tag, now)) return false;
    const read = this.#reads.get(tag)!;
    above.below.push(read);
    this.#use(read);
    return true;
  }

  #use(read: Read): void {
    if (read.usedIn === this.#run) return;
    read.usedIn = this.#run;
    for (const one of read.below) this.#use(one);
  }

  /** A host learns of a nested query when its tag is first mentioned, and the tag says where it belongs. */
  #find(tag: ReadTag): Read | undefined {
    const known = this.#reads.get(tag);
    if (known !== undefined) return known;
    const caller = tagAbove(tag);
    const above = caller === undefined ? undefined : this.#find(caller);
    if (above === undefined) return undefined;
    const { beganAt, usedIn } = above;
    const read = { holders: [], below: [], beganAt, endsAt: beganAt + lifeMsOf(tag), usedIn };
    above.below.push(read);
    this.#reads.set(tag, read);
    return read;
  }

  #drop(tag: ReadTag, { holders }: Read): void {
    this.#reads.delete(tag);
    for (const node of holders) this.#release(node, tag);
  }
}

function lasts({ endsAt, below }: Read, now: number): boolean {
  return now < endsAt && below.every((read) => lasts(read, now));
}

function lifeMsOf(tag: ReadTag): number {
  if (isMark(tag, "(untracked)")) return 0;
  return isMark(tag, "(time)") ? reuseMs.withTime : reuseMs.any;
}
