/**
 * Exports, imports and backups, as lines of JSON (`features/backup/lines`):
 *
 *   GET  /admin/export/17             the keys of partition 17, from the node that leads it
 *          ?function=cart             only of this function; may be given again
 *          &after=cart/alice          only keys whose names sort after this one
 *          &form=images               as backups have them
 *          &cut=ID                    as they were at this cut (`backup-route.ts`), from its holder
 *          &unfinished                a partly written key is named in a line, and fails nothing
 *          &omissions                 a line begins with `omits`, the kinds of things that it lacks;
 *                                     a key without state then gets a line that only names it
 *          &forward                   at any node: it asks the one that leads the partition
 *          &forward=NODE              or this one
 *   POST /admin/import                writes the keys in the body, at any node
 *          ?replace-before=TIME       also over later changes, if they were made before this time
 *          &dry-run                   reports the outcome without writing
 *          &from-version=cart=2       the version of lines that have none; may be given again
 *          &keep-timers               the keys keep their timers and expiry, of which rows say nothing
 *          &unedited                  warns of each key that keeps unique values which its line lacks
 *          &delete                    deletes these keys instead, if no node defines their function,
 *                                     or else as far as `replace-before` allows
 */
import { isCutShort, LatticeError } from "../../model/error.ts";
import type { PartitionId } from "../../model/ids.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { bodyLines, bodyText } from "../../transport/http-body.ts";
import type { HttpAnswer } from "../../transport/http.ts";
import { isoTime, parseIsoTime } from "../../platform/iso-time.ts";
import { letOthersRun } from "../../platform/pause.ts";
import type { Adoption } from "../../state/whole-state.ts";
import { demand, type AdmittedRequest } from "../authorization.ts";
import { deleteKey } from "./delete-key.ts";
import { demandForKey } from "./deploy-route.ts";
import { unmarked } from "./format-mark.ts";
import { forwardedLines } from "./forwarded-export.ts";
import { readEntry } from "../../features/backup/lines/long-lines.ts";
import { partitionLines, type LineOptions } from "./partition-lines.ts";
import { pinnedVersions, versionStater } from "./stated-versions.ts";

/** The outcome of importing the lines of one request. */
export interface WrittenLines {
  /**
   * The cluster time at which the request began. Later requests of the same import can pass it as
   * `replace-before`.
   */
  readonly time: string;
  readonly written: number;
  /**
   * The number of imported lines that changed nothing, because the key already had the state in the
   * line.
   */
  readonly same: number;
  /** The numbers of the lines that were skipped because their key has a later change. */
  readonly later: readonly number[];
  readonly failed: readonly FailedLine[];
  /** What is probably not meant in lines that were written. Absent if there is nothing. */
  readonly warnings?: readonly { readonly message: string; readonly lines: readonly number[] }[];
  /** What `from-version` has meant, in a form that later requests can pass across a deploy. */
  readonly fromVersion?: readonly string[];
}

export interface FailedLine {
  /** The line's number, counted from 1. */
  readonly line: number;
  readonly code: string;
  readonly message: string;
  /** Whether the line may succeed if it is sent again. */
  readonly retryable: boolean;
  /** Set if the line may have been written in spite of the error. */
  readonly indeterminate?: true;
}

/**
 * The largest body of an import: more than the longest line of a backup, and less than the longest
 * JavaScript string.
 */
const bodyBytesMax = 504 * 1024 * 1024;
/** How many lines are imported concurrently. */
const atOnce = 64;
const openingBrace = 0x7b;

/**
 * Streams a partition's keys as JSON lines.
 * @throws LatticeError `permission_denied` without the `operate` grant, because an export reveals
 *   all state
 */
export async function exportPartition(
  node: LatticeNode,
  request: AdmittedRequest,
  partition: string,
): Promise<HttpAnswer> {
  demand(request, "operate");
  const options = new URLSearchParams(request.query);
  const functions = options.getAll("function");
  const wanted: LineOptions = {
    functions: functions.length === 0 ? undefined : functions,
    after: options.get("after") ?? "",
    form: options.get("form") === "images" ? "images" : "values",
    cut: options.get("cut") ?? undefined,
    namesUnfinished: options.has("unfinished"),
    namesOmissions: options.has("omissions"),
  };
  const forward = options.get("forward");
  const number = partitionOf(node, partition);
  const texts =
    forward === null
      ? partitionLines(node, number, wanted)
      : forwardedLines(node, number, wanted, forward);
  // The first chunk is read now, so that an error such as `not_owner` can still set the status.
  const first = await texts.next();
  return {
    status: 200,
    headers: { "content-type": "application/x-ndjson", "cache-control": "no-store" },
    body: joined(first, texts),
  };
}

function partitionOf(node: LatticeNode, text: string): PartitionId {
  const { partitionCount } = node.parts.settings;
  if (/^\d+$/.test(text) && Number(text) < partitionCount) return Number(text);
  const wanted = `name one from 0 to ${partitionCount - 1}: /admin/export/0`;
  throw new LatticeError("not_found", `there is no partition '${text.slice(0, 64)}'; ${wanted}`);
}

async function* joined(
  first: IteratorResult<string>,
  others: AsyncIterable<string>,
): AsyncGenerator<string> {
  if (first.done !== true) yield first.value;
  yield* others;
}

export async function importLines(
  node: LatticeNode,
  request: AdmittedRequest,
): Promise<WrittenLines> {
  const options = new URLSearchParams(request.query);
  const how = {
    replaceBefore: timeOf(options.get("replace-before")),
    isDryRun: options.has("dry-run"),
    leavesTimers: options.has("keep-timers"),
    isUnedited: options.has("unedited"),
    isOneOfMany: true,
  };
  const { registry, foundation } = node.parts;
  const isTable = (functionName: string, field: string): boolean =>
    registry.has(functionName) && registry.find(functionName).shape[field]?.kind === "table";
  const fromVersion = pinnedVersions(options.getAll("from-version"), registry);
  const withVersion = versionStater(fromVersion, registry);
  const written = await writeLines(node, request, async (line, warn) => {
    if (options.has("delete")) return deleteKey(node, request, bodyText(line), how);
    const entry = unmarked(await readEntry(line, foundation.platform, isTable));
    return node.writeState(withVersion(entry), {
      ...how,
      warn,
      mayBeCode: demandForKey(node, request, entry.function),
    });
  });
  return fromVersion.length === 0 ? written : { ...written, fromVersion };
}

/** Imports one line and returns the outcome, or `undefined` if the line is not to be counted. */
type Apply = (line: Uint8Array, warn: (message: string) => void) => Promise<Adoption | undefined>;

/** Imports each line of a request's body with `apply`, and returns a summary of the outcomes. */
export async function writeLines(
  node: LatticeNode,
  { http }: AdmittedRequest,
  apply: Apply,
): Promise<WrittenLines> {
  const { clusterClock, foundation } = node.parts;
  const time = isoTime(clusterClock.read(foundation.platform.clock.now()));
  const lines = bodyLines(await http.readBody(bodyBytesMax));
  const ends: (Adoption | FailedLine | undefined)[] = [];
  const warned = new Map<string, number[]>();
  const warn = (message: string, line: number): void => {
    if (!warned.has(message)) warned.set(message, []);
    warned.get(message)!.push(line);
  };
  for (let from = 0; from < lines.length; from += atOnce) {
    const some = lines.slice(from, from + atOnce);
    const writes = some.map((line, at) => write(line, from + at + 1, apply, warn));
    ends.push(...(await Promise.all(writes)));
    await letOthersRun(foundation.platform);
  }
  return {
    time,
    written: ends.filter((end) => end === "written").length,
    same: ends.filter((end) => end === "same").length,
    later: ends.flatMap((end, index) => (end === "later" ? [index + 1] : [])),
    failed: ends.filter((end) => typeof end === "object"),
    ...(warned.size > 0 && {
      warnings: Array.from(warned, ([message, numbers]) => ({ message, lines: numbers })),
    }),
  };
}

/** Applies one line, and returns its outcome or its error. A blank line gives `undefined`. */
async function write(
  bytes: Uint8Array,
  line: number,
  apply: Apply,
  warn: (message: string, line: number) => void,
): Promise<Adoption | FailedLine | undefined> {
  if (!bytes.includes(openingBrace) && bodyText(bytes).trim() === "") return undefined;
  try {
    return await apply(bytes, (message) => warn(message, line));
  } catch (error) {
    if (!(error instanceof LatticeError))
      return { line, code: "internal", message: String(error), retryable: false };
    const { code, message, indeterminate } = error;
    const retryable = isCutShort(error) || indeterminate;
    return { line, code, message, retryable, ...(indeterminate && { indeterminate }) };
  }
}

function timeOf(text: string | null): number {
  if (text === null) return 0;
  const time = parseIsoTime(text);
  if (time !== undefined) return time;
  const message = "replace-before must be a time such as 2026-12-24T17:40:48.123Z";
  throw new LatticeError("invalid_argument", message);
}
