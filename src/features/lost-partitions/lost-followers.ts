/**
 * Makes every key hear the sources that it follows again. A subscription is stored in the follower,
 * the source and a relay (`events/README.md`), and the follower's token decides.
 */
import { entityName, type EntityName, type NodeId, type PartitionId } from "../../model/ids.ts";
import type { HybridTime } from "../../model/time.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RequestName } from "../../runtime/operations.ts";
import { ledReplica } from "../../runtime/scheduler/kept-between-steps.ts";
import { walkKeys } from "../../runtime/scheduler/walk-keys.ts";
import { winner } from "../../state/crdt/cell-entry.ts";
import { asCell, asDict } from "../../state/crdt/dict-node.ts";
import { followedField } from "../../state/crdt/field-tag.ts";
import type { Draft } from "../../state/draft.ts";
import type { Entity } from "../../state/entity.ts";
import { Feed } from "../../state/envelope/feed.ts";
import { fromTheStart, relayFunction, tables } from "../events/messages.ts";
import { placeOf, restoreEnrolment, restoreMember } from "../events/resubscribe.ts";
import { askSurvivor, inGroups } from "./ask-survivor.ts";
import { awaitedRelays, heldRequest, parkDoubtful, type RelayCall } from "./lost-relays.ts";
import type { Settlement } from "./settlement.ts";
import type { Staged } from "./staged.ts";

/** Asks a partition's primary for the subscriptions of one function's keys, a page at a time. */
export const followsRequest: RequestName<Question, Page> = "(lost-follows)";
/** Asks the primary of some sources about their feeds. */
export const feedsRequest: RequestName<readonly EntityName[], readonly (FeedInfo | null)[]> =
  "(lost-feeds)";

interface Question {
  readonly partition: PartitionId;
  readonly functionName: string;
  /** The last key of the page before, or "". */
  readonly after: string;
}

interface Page {
  readonly follows: readonly Follow[];
  /** The page's last key, if another page follows. */
  readonly last: string | null;
}

type Follow = readonly [follower: EntityName, source: EntityName, token: string];
/** The id of a feed, which names its relays, and the relays for which its source holds something. */
type FeedInfo = readonly [id: string, awaitedRelays: readonly string[]];
type Edit = (draft: Draft) => void;

/** The number of subscriptions that end a page, or that one commit writes. */
const followsAtOnce = 1_024;

export async function followsIn(runtime: Runtime, question: Question): Promise<Page> {
  const follows: Follow[] = [];
  for await (const [key, entity] of walkKeys(runtime, question)) {
    for (const follow of followsOf(entity)) follows.push(follow);
    if (follows.length >= followsAtOnce) return { follows, last: key };
  }
  return { follows, last: null };
}

function followsOf({ name, contents }: Entity): Follow[] {
  const tokens = asDict(contents.get(followedField))?.children ?? [];
  return Array.from(tokens, ([source, cell]) => [
    name,
    source,
    winner(asCell(cell)!).value as string,
  ]);
}

export function feedsOf(runtime: Runtime, sources: readonly EntityName[]): (FeedInfo | null)[] {
  return sources.map((name) => {
    const entity = ledReplica(runtime, runtime.partitions.partitionOf(name)).glance(name);
    if (entity?.feedIfAny === undefined) return null;
    const feed = new Feed(entity.feedIfAny);
    return [feed.id, awaitedRelays(entity, feed)];
  });
}

export class LostFollowers {
  readonly #runtime: Runtime;
  /** The functions whose keys can follow others. */
  readonly #functions: readonly string[];
  /** What is to be written into the sources and relays of each partition that has not begun anew yet. */
  readonly #waiting: Map<PartitionId, Map<EntityName, Edit[]>>;
  /** The surviving source of each lost relay for which it holds something, by the relay's key. */
  readonly #awaited = new Map<string, EntityName>();

  private constructor(runtime: Runtime, lost: readonly PartitionId[]) {
    const { registry } = runtime;
    this.#runtime = runtime;
    this.#functions = registry.names.filter((name) =>
      registry.find(name).definition.follows?.some(({ recipients }) => recipients === undefined),
    );
    this.#waiting = new Map(lost.map((partition) => [partition, new Map<EntityName, Edit[]>()]));
  }

  /**
   * Collects the subscriptions of the surviving keys whose source or relay is lost. One that begins
   * later waits in an outbox until the partition opens.
   */
  static async find(runtime: Runtime, lost: readonly PartitionId[]): Promise<LostFollowers> {
    const { routes } = runtime;
    const followers = new LostFollowers(runtime, lost);
    const others = [...Array(routes.partitionCount).keys()].filter((one) => !lost.includes(one));
    for (const functionName of followers.#functions) {
      await inGroups(others, (partition) => followers.#collect(partition, functionName));
    }
    return followers;
  }

  /**
   * Has the staged followers subscribe again, and writes the others into the staged sources and relays.
   * @param cutOffAt the time after which no call can have reached a lost owner
   */
  async mend(staged: Staged, cutOffAt: HybridTime, settlement: Settlement): Promise<void> {
    if (this.#functions.length === 0) return;
    for await (const entity of staged.entities()) {
      const follows = followsOf(entity);
      if (follows.length === 0) continue;
      for (const follow of follows) if (this.#isWaiting(follow[1])) this.#noteAtSource(follow);
      staged.change(entity.name, {}, ({ feed }) => {
        for (const [, source, token] of follows) feed.set(tables.untold, source, token);
      });
    }
    const doubts = await this.#askSources(staged, cutOffAt);
    for (const [partition, keys] of this.#waiting) {
      if (!(partition in staged.replicas)) continue;
      for (const [name, edits] of keys) {
        await staged.changeInSteps(name, (draft) => {
          for (const edit of edits.splice(-followsAtOnce)) edit(draft);
          return edits.length === 0;
        });
      }
      this.#waiting.delete(partition);
    }
    for (const doubt of doubts) await parkDoubtful(this.#runtime, staged, doubt, settlement);
  }

  /**
   * Writes the subscriptions that wait at surviving sources into the staged relays, with their true first
   * events. Returns the calls that each relay may have had.
   */
  async #askSources(
    staged: Staged,
    cutOffAt: HybridTime,
  ): Promise<Map<EntityName, readonly RelayCall[]>> {
    const runtime = this.#runtime;
    const doubts = new Map<EntityName, readonly RelayCall[]>();
    await inGroups([...this.#awaited], async ([relayKey, source]) => {
      const relay = entityName(relayFunction, relayKey);
      if (!staged.has(relay)) return;
      const partition = runtime.partitions.partitionOf(source);
      const question = { source, relayKey, cutOffAt };
      const { starts, doubtful } = await askSurvivor(runtime, partition, heldRequest, question);
      if (doubtful.length > 0) doubts.set(relay, doubtful);
      const left = [...starts];
      await staged.changeInSteps(relay, (draft) => {
        for (const [member, from] of left.splice(0, followsAtOnce))
          addMember(draft, relayKey, member, from);
        return left.length === 0;
      });
    });
    return doubts;
  }

  async #collect(partition: PartitionId, functionName: string): Promise<void> {
    const runtime = this.#runtime;
    for (let after: string | null = ""; after !== null;) {
      const question: Question = { partition, functionName, after };
      const { follows, last } = await askSurvivor(runtime, partition, followsRequest, question);
      const feedIds = await this.#askFeedIds(follows);
      for (const follow of follows) {
        const feedId = feedIds.get(follow[1]);
        if (this.#isWaiting(follow[1])) this.#noteAtSource(follow);
        else if (feedId !== undefined) this.#noteAtRelay(follow, feedId);
      }
      after = last;
    }
  }

  /** Finds the ids of the feeds of the sources that have survived, and notes the lost relays that they wait for. */
  async #askFeedIds(follows: readonly Follow[]): Promise<Map<EntityName, string>> {
    const runtime = this.#runtime;
    const byNode = new Map<NodeId, EntityName[]>();
    for (const source of new Set(follows.map(([, name]) => name))) {
      const node = runtime.routes.primaryOf(runtime.partitions.partitionOf(source));
      if (this.#isWaiting(source)) continue;
      if (byNode.get(node)?.push(source) === undefined) byNode.set(node, [source]);
    }
    const feedIds = new Map<EntityName, string>();
    for (const sources of byNode.values()) {
      const partition = runtime.partitions.partitionOf(sources[0]!);
      const answers = await askSurvivor(runtime, partition, feedsRequest, sources);
      for (const [index, source] of sources.entries()) {
        const [feedId, relayKeys = []] = answers[index] ?? [];
        if (feedId !== undefined) feedIds.set(source, feedId);
        this.#noteAwaited(source, relayKeys);
      }
    }
    return feedIds;
  }

  #noteAwaited(source: EntityName, relayKeys: readonly string[]): void {
    for (const key of relayKeys)
      if (this.#isWaiting(entityName(relayFunction, key))) this.#awaited.set(key, source);
  }

  #noteAtSource([follower, source, token]: Follow): void {
    this.#note(source, (draft) => restoreEnrolment(draft, this.#runtime, follower, token));
  }

  /** The events that have waited for a lost relay arrive as soon as it opens, so it must have its members by then. */
  #noteAtRelay([follower, , token]: Follow, feedId: string): void {
    const { relayKey, member } = placeOf(this.#runtime, feedId, follower, token);
    this.#note(entityName(relayFunction, relayKey), (draft) =>
      addMember(draft, relayKey, member, fromTheStart),
    );
  }

  #note(name: EntityName, edit: Edit): void {
    const keys = this.#waiting.get(this.#runtime.partitions.partitionOf(name));
    if (keys?.get(name)?.push(edit) === undefined) keys?.set(name, [edit]);
  }

  #isWaiting(name: EntityName): boolean {
    return this.#waiting.has(this.#runtime.partitions.partitionOf(name));
  }
}

/** Writes a subscription into a relay, unless it is there. */
function addMember(draft: Draft, relayKey: string, member: string, from: number): void {
  // A relay is marked as deleted, so that it is removed with its last member.
  draft.delete();
  if (draft.feed.get(tables.members, member) === undefined)
    restoreMember(draft, relayKey, member, from);
}
