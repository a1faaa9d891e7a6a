/** What operators can ask of any node: earlier states of keys, rewinds, and letting a copy go. */
import { clockSkewMsMax } from "../../../membership/clock/cluster-clock.ts";
import { LatticeError } from "../../../model/error.ts";
import { entityName, type EntityName } from "../../../model/ids.ts";
import { checkKey } from "../../../model/names.ts";
import { isoTime } from "../../../platform/iso-time.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { Entity } from "../../../state/entity.ts";
import { versionOf } from "../../../state/envelope/code-version.ts";
import { filledFieldsOf } from "../../../state/filled-fields.ts";
import { notRestoredIn, type NotRestored } from "../../backup/attachments.ts";
import { checkWhole } from "../../backup/cut-entry.ts";
import { spreadGeneration } from "../../backup/pause.ts";
import { entryOf } from "../../backup/read-partition.ts";
import type { LazyEntry } from "../../backup/state-entry.ts";
import { writeFields } from "../../backup/write-state.ts";
import type { Archive } from "../archive.ts";
import { ChangeSearch, type FoundChange } from "./change-search.ts";
import { clusterTimeOf, dateOf } from "../format/dating.ts";
import { keptRangeOf } from "../format/head.ts";
import type { InstantName } from "../format/instant.ts";
import { hasStateAt, readSettled } from "./read-key.ts";
import { resumeRequest, saveRequest } from "../requests.ts";
import { aheadMsMax, Timeline } from "./timeline.ts";
import { measureWall, wallNowOf } from "../wall-clock.ts";

/** How long the coordinator may take to note in the bucket that a copy was let go. */
const resumeMs = 30_000;
/** A rewind waits this long for the state that it replaces to be saved. */
const saveMs = 10_000;

export interface Key {
  readonly functionName: string;
  readonly key: string;
}

export interface KeyAtTime extends Key {
  /** Means the newest instant at or before this time, in milliseconds since the epoch. */
  readonly time: number;
  /** What the clock of whoever gave the time shows now, if that is known. */
  readonly callerNow?: number | undefined;
}

/** The instant from which a key was read. */
interface Instant {
  readonly at: number;
  /** The fields of an unmigrated key that the running code lacks, and so cannot migrate. */
  readonly stranded?: readonly string[];
}

interface Undo {
  /** The time of an instant that holds the state which a rewind has replaced, if there is one. */
  readonly undoAt?: number;
}

interface Caveats {
  warning?: string;
  notRestored?: NotRestored;
}

export class BucketCommands {
  readonly #runtime: Runtime;
  readonly #archive: Archive | undefined;
  #writeCount = 0;

  constructor(runtime: Runtime, archive: Archive | undefined) {
    this.#runtime = runtime;
    this.#archive = archive;
  }

  /** Whether a rewind is writing. */
  get isRewinding(): boolean {
    return this.#writeCount > 0;
  }

  /**
   * Returns the time of the instant, and the key as an export would have shown it then. There is no
   * entry if the key held nothing.
   * @throws LatticeError `not_found` for a time that is not kept, `failed_precondition` without a
   *   bucket, or if a wrong clock leaves the time in doubt
   */
  async stateAt(wanted: KeyAtTime): Promise<Instant & { readonly entry: LazyEntry | undefined }> {
    const { at, clusterAt, entity } = await this.#read(wanted);
    const { registry } = this.#runtime;
    const entry = entity && entryOf(entity, { registry, expiryNow: () => clusterAt });
    return { at, entry, ...(entity && this.#strandedIn(entity, wanted)) };
  }

  /**
   * Searches back for a key's last change, from a time or else from the newest instant.
   * @param isBefore whether to leave out an instant of exactly that time
   * @throws LatticeError as `stateAt` does
   */
  async lastChange(wanted: Key | KeyAtTime, isBefore = false): Promise<FoundChange> {
    const { archive, name } = this.#check(wanted);
    const { instant: newest, oldestAt = 0 } = (await archive.readHead())?.head ?? {};
    if (newest === undefined)
      throw new LatticeError("not_found", `${archive.url} holds no instant yet`);
    const search = new ChangeSearch(this.#runtime, archive, name, oldestAt);
    if (!("time" in wanted)) return search.upTo(newest);
    const from = await this.#find(archive, wanted);
    return isBefore && dateOf(from) === wanted.time
      ? search.before(from.key)
      : search.upTo(from.key);
  }

  /** The time on the clock that dates instants. */
  async now(): Promise<number> {
    const runtime = this.#runtime;
    return this.#archive === undefined
      ? runtime.platform.clock.wallNow()
      : await wallNowOf(runtime);
  }

  /**
   * Gives a key the state fields that it had at an earlier time, and returns that instant's time.
   * @param as the key of the same function to write instead, which must have no state
   * @throws LatticeError as `stateAt` does; `not_found` if the key held nothing then,
   *   `already_exists` if `as` has state, or another key has taken one of its unique values;
   *   `failed_precondition` if the running code can no longer migrate that state
   */
  async rewind(wanted: KeyAtTime, as?: string): Promise<Instant & Undo & Caveats> {
    const { functionName, key } = wanted;
    if (as !== undefined) checkKey(as);
    const { at, entity, name } = await this.#read(wanted);
    if (entity === undefined) {
      throw new LatticeError(
        "not_found",
        `${name} had no state at ${isoTime(at)}: choose another time`,
      );
    }
    const { stranded } = this.#strandedIn(entity, wanted);
    if (stranded !== undefined)
      throw new LatticeError(
        "failed_precondition",
        `that state is of an older version, and has data in fields that the running code lacks: ${stranded.join(", ")}; ` +
          "first deploy code that has these fields and their migrate",
      );
    const target = entityName(functionName, as ?? key);
    const writing = { ...this.#runtime, now: this.#runtime.clusterNow };
    const isOnlyIfEmpty = as !== undefined;
    const undo = isOnlyIfEmpty ? {} : await this.#saveForUndo(wanted).catch(() => ({}));
    this.#writeCount += 1;
    const told: Caveats = {};
    const warn = (warning: string): void => void (told.warning = warning);
    const written = writeFields(writing, target, entity, { isOnlyIfEmpty, warn });
    if ((await written.finally(() => (this.#writeCount -= 1))) !== "later") {
      const notRestored = await notRestoredIn(this.#runtime, target, entity);
      if (notRestored !== undefined) told.notRestored = notRestored;
      return { at, ...undo, ...told };
    }
    if (!isOnlyIfEmpty) throw new LatticeError("aborted", `${name} is being imported`);
    throw new LatticeError("already_exists", `${target} has state already: choose another name`);
  }

  /**
   * Lets a paused cluster run its timers, tasks, sends and expiry, and returns whether it was held.
   * @throws LatticeError `unavailable` if that could not be noted in the bucket yet
   */
  async resume(): Promise<boolean> {
    const { fence, routes, requests, self } = this.#runtime;
    const wasHeld = fence.heldAt > 0;
    fence.resume();
    await spreadGeneration(this.#runtime);
    if (this.#archive !== undefined) {
      const coordinator = routes.primaryOf(0) || self;
      await requests.ask(coordinator, resumeRequest, null, { timeoutMs: resumeMs });
    }
    return wasHeld;
  }

  async #saveForUndo(key: Key): Promise<Undo> {
    const { routes, requests, self } = this.#runtime;
    const coordinator = routes.primaryOf(0) || self;
    if (!requests.reaches(coordinator)) return {};
    const input = { mayBeAside: false };
    const place = await requests.ask(coordinator, saveRequest, input, { timeoutMs: saveMs });
    if (place !== "prefix") return {};
    const { newestAt } = keptRangeOf((await this.#archive!.readHead())?.head);
    const { at, entity } = await this.#read({ ...key, time: newestAt });
    return entity === undefined ? {} : { undoAt: at };
  }

  #strandedIn(entity: Entity, { functionName }: KeyAtTime): Pick<Instant, "stranded"> {
    const { shape, code } = this.#runtime.registry.find(functionName);
    if (versionOf(entity) >= code.version) return {};
    const stranded = filledFieldsOf(entity).filter((name) => !Object.hasOwn(shape, name));
    return stranded.length === 0 ? {} : { stranded };
  }

  async #read(wanted: KeyAtTime): Promise<{
    readonly at: number;
    readonly clusterAt: number;
    readonly name: EntityName;
    readonly entity: Entity | undefined;
  }> {
    const { archive, name } = this.#check(wanted);
    const instant = await archive.readInstant((await this.#find(archive, wanted)).key);
    const saved = await readSettled({ archive }, this.#runtime.partitions, instant, name);
    const entity = saved && hasStateAt(saved, instant) ? saved : undefined;
    if (entity !== undefined) checkWhole(entity);
    return { at: dateOf(instant), clusterAt: clusterTimeOf(instant), name, entity };
  }

  async #find(archive: Archive, { time, callerNow }: KeyAtTime): Promise<InstantName> {
    const clusterAt = this.#runtime.clusterNow();
    const now = clusterAt + (await measureWall(this.#runtime));
    const aheadMs = now - (callerNow ?? now);
    // A few seconds may be a slow request, unless cluster time sides with the caller.
    const isOutvoted = Math.abs(now - aheadMs - clusterAt) < Math.abs(aheadMs) / 2;
    const isSkewed = Math.abs(aheadMs) > (isOutvoted ? clockSkewMsMax : aheadMsMax);
    return (await Timeline.open(archive, now)).find(time, isSkewed ? aheadMs : 0);
  }

  #check({ functionName, key }: Key): { readonly archive: Archive; readonly name: EntityName } {
    this.#runtime.registry.find(functionName);
    checkKey(key);
    const archive = this.#archive;
    if (archive !== undefined) return { archive, name: entityName(functionName, key) };
    const message = "this node has no bucket (--bucket), so no earlier states are kept";
    throw new LatticeError("failed_precondition", message);
  }
}
