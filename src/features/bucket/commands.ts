/** What operators can ask of any node: earlier states of keys, rewinds, and letting a copy go. */
import { LatticeError } from "../../model/error.ts";
import { entityName, type EntityName } from "../../model/ids.ts";
import { checkKey } from "../../model/names.ts";
import { isoTime } from "../../platform/iso-time.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Entity } from "../../state/entity.ts";
import { versionOf } from "../../state/envelope/code-version.ts";
import { filledFieldsOf } from "../../state/filled-fields.ts";
import { checkWhole } from "../backup/cut-entry.ts";
import { entryOf } from "../backup/read-partition.ts";
import type { LazyEntry } from "../backup/state-entry.ts";
import { writeFields } from "../backup/write-state.ts";
import type { Archive } from "./archive.ts";
import { readKey } from "./read-key.ts";
import { resumeRequest } from "./requests.ts";

/** How long the coordinator may take to note in the bucket that a copy was let go. */
const resumeMs = 30_000;

export interface KeyAtTime {
  readonly functionName: string;
  readonly key: string;
  /** Means the newest instant at or before this time, in milliseconds since the epoch. */
  readonly time: number;
}

/** The instant from which a key was read. */
interface Instant {
  readonly at: number;
  /** The fields of an unmigrated key that the running code lacks, and so cannot migrate. */
  readonly stranded?: readonly string[];
}

export class BucketCommands {
  readonly #runtime: Runtime;
  readonly #archive: Archive | undefined;
  #writeCount = 0;

  constructor(runtime: Runtime, archive: Archive | undefined) {
    this.#runtime = runtime;
    this.#archive = archive;
  }

  /** Whether a rewind is writing. A key with large tables is unusable if that is cut short. */
  get isRewinding(): boolean {
    return this.#writeCount > 0;
  }

  /**
   * Returns the time of the instant, and the key as an export would have shown it then. There is no
   * entry if the key held nothing.
   * @throws LatticeError `not_found` for a time that is not kept, `failed_precondition` without a
   *   bucket
   */
  async stateAt(wanted: KeyAtTime): Promise<Instant & { readonly entry: LazyEntry | undefined }> {
    const { at, entity } = await this.#read(wanted);
    const { registry } = this.#runtime;
    const entry = entity && entryOf(entity, { registry, expiryNow: () => at });
    return { at, entry, ...(entity && this.#strandedIn(entity, wanted)) };
  }

  /**
   * Gives a key the state fields that it had at an earlier time, and returns that instant's time.
   * @param as the key of the same function to write instead, which must have no state
   * @throws LatticeError as `stateAt` does; `not_found` if the key held nothing then,
   *   `already_exists` if `as` has state
   */
  async rewind(wanted: KeyAtTime, as?: string): Promise<Instant> {
    const { functionName, key } = wanted;
    if (as !== undefined) checkKey(as);
    const { at, entity, name } = await this.#read(wanted);
    if (entity === undefined) {
      throw new LatticeError(
        "not_found",
        `${name} had no state at ${isoTime(at)}: choose another time`,
      );
    }
    const target = entityName(functionName, as ?? key);
    const writing = { ...this.#runtime, now: this.#runtime.clusterNow };
    const isOnlyIfEmpty = as !== undefined;
    this.#writeCount += 1;
    const written = writeFields(writing, target, entity, { isOnlyIfEmpty });
    if ((await written.finally(() => (this.#writeCount -= 1))) !== "later")
      return { at, ...this.#strandedIn(entity, wanted) };
    if (!isOnlyIfEmpty) {
      const why = "is being imported, or was changed by a node whose clock was over a day ahead";
      throw new LatticeError("aborted", `${name} ${why}`);
    }
    throw new LatticeError("already_exists", `${target} has state already: choose another name`);
  }

  /**
   * Lets a held copy run its timers, tasks, sends and expiry, and returns whether it was held.
   * @throws LatticeError `unavailable` if that could not be noted in the bucket yet
   */
  async resume(): Promise<boolean> {
    const { fence, routes, requests, self } = this.#runtime;
    const wasHeld = fence.heldAt > 0;
    fence.resume();
    if (this.#archive !== undefined) {
      const coordinator = routes.primaryOf(0) || self;
      await requests.ask(coordinator, resumeRequest, null, { timeoutMs: resumeMs });
    }
    return wasHeld;
  }

  #strandedIn(entity: Entity, { functionName }: KeyAtTime): Pick<Instant, "stranded"> {
    const { shape, code } = this.#runtime.registry.find(functionName);
    if (versionOf(entity) >= code.version) return {};
    const stranded = filledFieldsOf(entity).filter((name) => !Object.hasOwn(shape, name));
    return stranded.length === 0 ? {} : { stranded };
  }

  async #read({ functionName, key, time }: KeyAtTime): Promise<{
    readonly at: number;
    readonly name: EntityName;
    readonly entity: Entity | undefined;
  }> {
    const { registry, partitions } = this.#runtime;
    const archive = this.#archive;
    registry.find(functionName);
    checkKey(key);
    if (archive === undefined) {
      const message = "this node has no bucket (--bucket), so no earlier states are kept";
      throw new LatticeError("failed_precondition", message);
    }
    const name = entityName(functionName, key);
    const instant = await archive.readInstant(await archive.findInstant(time));
    const { at } = instant;
    const entity = await readKey(archive, instant, partitions.partitionOf(name), name);
    const isThere = entity !== undefined && entity.stateBytes > 0 && !entity.hasExpired(at);
    if (isThere) checkWhole(entity);
    return { at, name, entity: isThere ? entity : undefined };
  }
}
