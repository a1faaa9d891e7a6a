/**
 * What a host knows of the reads of one watched query: the tags of its latest run and of the nested
 * queries below that, on all nodes. It decides which results may be reused. This is pure.
 */
import type { NodeId } from "../../../model/ids.ts";
import { isMark, isReusing, tagAbove, tagOfRun, type ReadTag } from "./read-tags.ts";

/** How long a result may be reused. Any query may have read an outside service. */
export const reuseMs = { any: 60_000, withTime: 10_000 };

export interface Run {
  readonly tag: ReadTag;
  readonly beganAt: number;
  /** The number that the roll call gave to the run, or `Infinity` until it has ended. */
  endedAs: number;
}

/** A run, a nested query or a mark. */
interface Read {
  /** The nodes that have reported holding the tag. */
  readonly holders: NodeId[];
  /** What the query has called or reused. A reused result may be below several queries. */
  readonly below: Read[];
  /** The run in which the query ran. */
  readonly run: Run;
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

  constructor(series: string, release: Release) {
    this.series = series;
    this.#release = release;
  }

  /** Whether the nested queries of these runs have tags of their own. */
  get isReusing(): boolean {
    return isReusing(this.series);
  }

  /** Begins a run. The results of the last one stay until `endRun`. */
  beginRun(host: NodeId, now: number): Run {
    const run = { tag: tagOfRun(this.series, ++this.#run, host), beganAt: now, endedAs: Infinity };
    this.#reads.set(run.tag, { holders: [], below: [], run, endsAt: now, usedIn: this.#run });
    return run;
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

  /** Returns the nodes that have reported holding any of the tags. */
  holders(): Set<NodeId> {
    const nodes = new Set<NodeId>();
    for (const { holders } of this.#reads.values()) for (const node of holders) nodes.add(node);
    return nodes;
  }

  /** Notes that something read under a tag has changed. Returns whether the latest run has used it. */
  changed(tag: ReadTag): boolean {
    const read = this.#find(tag);
    if (read !== undefined) read.endsAt = -Infinity;
    return read?.usedIn === this.#run;
  }

  /** Returns the run that computed a result, unless anything at or below it has changed or is too old. */
  originIfValid(tag: ReadTag, now: number): Run | undefined {
    const read = this.#find(tag);
    return read !== undefined && now < endOf(read) ? read.run : undefined;
  }

  /** Makes a result part of the latest run. Returns when it is too old, or `-Infinity` if it has changed. */
  reuse(caller: ReadTag, tag: ReadTag): number {
    const [above, read] = [this.#find(caller), this.#find(tag)];
    if (above === undefined || read === undefined) return -Infinity;
    above.below.push(read);
    this.#use(read);
    return endOf(read);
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
    const { run, usedIn } = above;
    const read = { holders: [], below: [], run, endsAt: run.beganAt + lifeMsOf(tag), usedIn };
    above.below.push(read);
    this.#reads.set(tag, read);
    return read;
  }

  #drop(tag: ReadTag, { holders }: Read): void {
    this.#reads.delete(tag);
    for (const node of holders) this.#release(node, tag);
  }
}

function endOf({ endsAt, below }: Read): number {
  return below.reduce((earliest, read) => Math.min(earliest, endOf(read)), endsAt);
}

function lifeMsOf(tag: ReadTag): number {
  if (isMark(tag, "(once)")) return 0;
  return isMark(tag, "(time)") ? reuseMs.withTime : reuseMs.any;
}
