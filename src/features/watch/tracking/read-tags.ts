/**
 * The tags under which reads are tracked. A tag names a run of a watched query, or a nested query
 * below it, and ends with the run's host. Only the host and the callers of nested queries look inside.
 *
 *     +series.run/nested/nested@host
 *
 * A series is the runs of one watched query that may reuse each other's results. Without the `+`,
 * all reads of a run share its tag, and nothing is reused.
 */
import { utf8Length } from "../../../codec/utf8.ts";
import type { NodeId } from "../../../model/ids.ts";

export type ReadTag = string;

/**
 * What a node can tell a host about a nested query, by holding a tag of this name below the query's:
 * that it has read the time, or that its outcome is good for one run only, because it has failed or
 * one of its reads is not tracked.
 */
export type Mark = "(time)" | "(once)";

const reusing = "+";
const sealed = "!";
/** A longer tag gets no nested queries of its own, so that all tags fit into the 512 bytes of a call's. */
const dividedBytesMax = 440;

/** @param name is unique among the series of all processes of a host */
export function newSeries(name: string, mayReuse: boolean): string {
  return mayReuse ? reusing + name : name;
}

export function isReusing(seriesOrTag: string): boolean {
  return seriesOrTag.startsWith(reusing);
}

export function tagOfRun(series: string, run: number, host: NodeId): ReadTag {
  return `${series}.${run.toString(36)}@${host}`;
}

export function tagBelow(tag: ReadTag, name: string): ReadTag {
  return `${pathOf(tag)}/${name}@${hostOf(tag)}`;
}

/** Returns a tag below the given one, under which nothing is reused at any depth. */
export function sealedTagBelow(tag: ReadTag, name = ""): ReadTag {
  return tagBelow(tag, name + sealed);
}

/** Whether the nested queries that are called under a tag may get tags of their own, and be reused. */
export function isDivisible(tag: ReadTag): boolean {
  return isReusing(tag) && !pathOf(tag).endsWith(sealed) && utf8Length(tag) <= dividedBytesMax;
}

export function hostOf(tag: ReadTag): NodeId {
  return tag.slice(tag.indexOf("@") + 1);
}

/** Returns the tag under which a nested query was first called, or `undefined` for that of a run. */
export function tagAbove(tag: ReadTag): ReadTag | undefined {
  const end = pathOf(tag).lastIndexOf("/");
  return end < 0 ? undefined : `${tag.slice(0, end)}@${hostOf(tag)}`;
}

/** Whether a tag is that of a mark. */
export function isMark(tag: ReadTag, mark: Mark): boolean {
  return pathOf(tag).endsWith(mark);
}

/** Names the run in which a tag was made. */
export function runOf(tag: ReadTag): string {
  const path = pathOf(tag);
  const end = path.indexOf("/");
  return end < 0 ? path : path.slice(0, end);
}

/** Returns the tag of the run in which a tag was made. */
export function runTagOf(tag: ReadTag): ReadTag {
  return `${runOf(tag)}@${hostOf(tag)}`;
}

export function seriesOf(tag: ReadTag): string {
  const run = runOf(tag);
  return run.slice(0, run.lastIndexOf("."));
}

function pathOf(tag: ReadTag): string {
  return tag.slice(0, tag.indexOf("@"));
}
