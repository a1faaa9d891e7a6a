/**
 * Remembers idempotency keys for a day where there is room (`state/envelope/day-records.ts`). That day
 * never causes a call to be refused. It is given up instead, by commits, so that all copies agree:
 *
 * - for all keys of a partition, while one of its owners is short of memory;
 * - for the oldest calls of a key that has very many, since its image is encoded in one go.
 *
 * A record then still lasts `idempotencyKeyMsMin`. Webhooks and jobs choose their own time, and keep it.
 */
import type { EntityName, PartitionId } from "../../model/ids.ts";
import { hybridTimeToMs } from "../../model/time.ts";
import { webhookPrefix } from "../../model/principal.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { walkNames } from "../../runtime/scheduler/walk-keys.ts";
import { endsAheadMsMax } from "../../runtime/turns/retention.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { Draft } from "../../state/draft.ts";
import type { Entity } from "../../state/entity.ts";
import { bytesOfCall, type CallRecord } from "../../state/envelope/call-record.ts";
import { addedMs, idempotencyKeyMs } from "../../state/envelope/day-records.ts";

/** The estimated memory for the day records of one key: a call a second, with a short result. */
export const dayBytesMax = 32 * 1024 * 1024;
/** One commit gives up this much at most. */
const stepBytes = dayBytesMax / 8;
/** A key's records are searched at most this often. Those that were given up are gone by then. */
const trimEveryMs = 60_000;
/** Only a call that chooses its own time, or a day record that is whole, ends this long after it ran. */
const longMs = 2 * endsAheadMsMax;

/** Why a node has cut idempotency keys short in the last day. */
export interface ShortenedKeys {
  readonly isShortOfMemory: boolean;
  /** The functions of the keys that had too many. */
  readonly functions: readonly string[];
}

export class IdempotencyKeys {
  readonly #runtime: Runtime;
  /** The partitions whose day records have been given up, or are being. */
  readonly #cleared = new Set<PartitionId>();
  readonly #trimmed = new Set<EntityName>();
  /** When time was last given up, on the monotonic clock: for lack of memory, and by function. */
  #shortAt = -Infinity;
  readonly #trimmedAt = new Map<string, number>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  get shortened(): ShortenedKeys {
    const since = this.#runtime.platform.clock.now() - idempotencyKeyMs;
    const functions = [...this.#trimmedAt].flatMap(([name, at]) => (at > since ? name : []));
    return { isShortOfMemory: this.#shortAt > since, functions };
  }

  /** Keeps the result of a call with an idempotency key for a day, if there is room. */
  beforeCommit({ request: { metadata, address }, draft }: Turn): void {
    const { memory, clusterNow, platform, scheduler } = this.#runtime;
    if (metadata.endsAt > clusterNow() + longMs || metadata.principal.startsWith(webhookPrefix))
      return;
    const { name, partition, functionName } = address;
    if (memory.isTight(partition)) {
      this.#shortAt = platform.clock.now();
      return;
    }
    this.#cleared.delete(partition);
    const { dayBytes } = draft!.entity;
    if (dayBytes < dayBytesMax) draft!.keepResultForADay();
    if (dayBytes < dayBytesMax - stepBytes / 2 || this.#trimmed.has(name)) return;
    this.#trimmed.add(name);
    this.#trimmedAt.set(functionName, platform.clock.now());
    scheduler.after(trimEveryMs, () => this.#trimmed.delete(name));
    scheduler.afterPoll(() => void this.#giveUp(name, dayBytesMax - 2 * stepBytes));
  }

  /** Gives up the day records of the partitions that have an owner which is short of memory. */
  makeRoom(): void {
    const { partitions, memory, defects } = this.#runtime;
    for (const [partition] of partitions.held()) {
      if (this.#cleared.has(partition) || !partitions.isPrimary(partition)) continue;
      if (!memory.isTight(partition)) continue;
      this.#cleared.add(partition);
      this.#clear(partition).catch((error: unknown) => defects.note(error));
    }
  }

  partitionEnded(partition: PartitionId): void {
    this.#cleared.delete(partition);
  }

  async #clear(partition: PartitionId): Promise<void> {
    const { partitions, clusterNow, platform } = this.#runtime;
    for await (const name of walkNames(this.#runtime, partitions.replica(partition))) {
      const replica = partitions.replica(partition);
      if (replica === undefined || !this.#cleared.has(partition)) return;
      // A cold key takes no memory, and the summary of a packed one tells when its last record ends.
      const isAwake = replica.awakeEntity(name) !== undefined;
      const endsAt = isAwake ? Infinity : (replica.summary(name)?.hashFrom ?? 0);
      if (endsAt < clusterNow() + longMs || replica.isCold(name)) continue;
      if (!holdsMemory(replica.glance(name))) continue;
      this.#shortAt = platform.clock.now();
      await this.#giveUp(name, 0);
    }
  }

  /** Gives up a key's oldest day records, until the others take `keptBytes` or a commit fails. */
  async #giveUp(name: EntityName, keptBytes: number): Promise<void> {
    const { turns, addresses } = this.#runtime;
    for (let hasMore = true; hasMore;) {
      hasMore = await new Promise<boolean>((resolve) => {
        let isDone = true;
        const step = (draft: Draft): void => void (isDone = giveUpSome(draft, keptBytes));
        turns.runInternal(addresses.ofName(name), step, ({ type }) =>
          resolve(type === "ok" && !isDone),
        );
      });
    }
  }
}

/** A single short record costs next to nothing, unless it is all that keeps a deleted key. */
function holdsMemory(entity: Entity | undefined): boolean {
  if (entity === undefined || (entity.dayBytes === 0 && !entity.dead)) return false;
  return entity.dedupe.dayRecords.some(isWhole);
}

function isWhole({ until, hybridTime }: CallRecord): boolean {
  return until > hybridTimeToMs(hybridTime) + longMs;
}

/** Takes the added time from the oldest records. Returns whether the others take at most `keptBytes`. */
function giveUpSome(draft: Draft, keptBytes: number): boolean {
  const records = draft.entity.dedupe.dayRecords.filter(isWhole).sort((a, b) => a.until - b.until);
  const excess = records.reduce((sum, record) => sum + bytesOfCall(record), 0) - keptBytes;
  const callers = new Set<string>();
  let bytes = 0;
  for (const record of records) {
    if (bytes >= Math.min(excess, stepBytes)) break;
    bytes += bytesOfCall(record);
    callers.add(record.caller);
  }
  // The stages of a chain share a caller, whose records all end with the newest.
  for (const { caller, until } of records.reverse())
    if (callers.delete(caller))
      draft.envelope.endCalls({ caller, below: 1, until: until - addedMs });
  return bytes >= excess;
}
