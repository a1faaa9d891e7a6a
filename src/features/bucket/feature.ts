/** Continuous backup to a bucket, clusters that start from it, and rewinds. */
import { LatticeError } from "../../model/error.ts";
import type { FeatureOptions, Runtime } from "../../runtime/feature.ts";
import type { FeatureMetric, Hooks } from "../../runtime/hooks.ts";
import { refusal } from "../../runtime/links/handshake.ts";
import { answering } from "../../runtime/operations.ts";
import type { StreamPosition } from "../../wire/replication-messages.ts";
import { backupFeature, type Backups } from "../backup/feature.ts";
import { AsideList, warnOfAsides } from "./aside/aside-list.ts";
import type { BucketStatus } from "./bucket-status.ts";
import { BucketCommands } from "./past/commands.ts";
import { Coordinator } from "./saving/coordinator.ts";
import { Founder } from "./starting/founder.ts";
import { Handover } from "./ownership/handover.ts";
import { HeadKeeper, type Amend } from "./head-keeper.ts";
import { Member } from "./saving/member.ts";
import type { Buckets } from "./open-buckets.ts";
import { Ownership } from "./ownership/ownership.ts";
import * as requests from "./requests.ts";
import { RowLog } from "./saving/row-log.ts";
import { copiesOf } from "./aside/survivors.ts";
import { wallRequest } from "./wall-clock.ts";

declare module "../../runtime/feature.ts" {
  interface FeatureOptions {
    /** The node's bucket, and the one that its cluster is copied from. */
    readonly bucket?: Buckets | undefined;
  }
}

const lookMs = 1_000;

export const bucketFeature = (runtime: Runtime, { bucket: buckets }: FeatureOptions) => {
  const { self, fence, hasCluster, scheduler, platform } = runtime;
  const backups = runtime.use(backupFeature);
  const { heads, coordinator, member, ownership, handover } = saversOf(runtime, backups, buckets);
  const founder = buckets && new Founder(runtime, buckets, heads);
  const commands = new BucketCommands(runtime, buckets?.own?.archive);
  const withBucket = (): Member => {
    if (member !== undefined) return member;
    throw new LatticeError("failed_precondition", `${self} has no bucket: give it --bucket too`);
  };
  const look = (): void => {
    scheduler.after(lookMs, look);
    founder?.look();
    if (!hasCluster()) return;
    if (member) RowLog.maintain(runtime.partitions.held(), platform.heapBytesMax);
    coordinator?.look();
    member?.look();
    void handover?.look();
  };
  return {
    commands,
    whenSaved: async () => member?.answers.whenSaved(),
    asides: buckets?.own && new AsideList(runtime, buckets.own.archive),
    operations: {
      ...ownership?.operations,
      ...handover?.operations,
      ...answering(requests.unchangedRequest, ({ input }) => countUnchanged(runtime, input)),
      ...answering(requests.sameBucketRequest, ({ input: url }) => {
        if (url === buckets?.own?.archive.url) return true;
        platform.logger.warn(`nothing is saved to ${url} until this node has that --bucket too`);
        return false;
      }),
      ...answering(wallRequest, () => platform.clock.wallNow()),
      ...answering(requests.uploadRequest, ({ input }) => withBucket().upload(input)),
      ...answering(requests.closingRequest, () => withBucket().isClosing),
      ...answering(requests.sealRequest, ({ input: isForced }) => withBucket().seal(isForced)),
      ...answering(requests.shutDownRequest, () => withBucket().shutDown()),
      ...answering(requests.saveRequest, async ({ input }) => {
        const place = await coordinator?.saveNow(input.mayBeAside);
        if (place !== undefined) return place;
        throw new LatticeError("unavailable", `${self} has not saved the cluster`);
      }),
      ...answering(
        requests.outranksRequest,
        ({ input }) => hasCluster() && coordinator?.outranks(input) === true,
      ),
      ...answering(requests.copiesRequest, ({ input }) => copiesOf(runtime, backups, input)),
      ...answering(requests.goOnRequest, ({ input: { cut, holders } }) => {
        backups.cuts.goOn(cut, holders);
        return null;
      }),
      ...answering(requests.newsRequest, ({ input }) => {
        member?.heard(input);
        return null;
      }),
      ...answering(requests.resumeRequest, async () => {
        fence.resume();
        await coordinator?.renew();
        return null;
      }),
    },
    ...(founder && {
      keeper: {
        features: [founder.feature],
        claims: buckets.own !== undefined,
        takesOver: buckets.own?.takeOver === true,
        refuse: (features) => {
          if (member?.isClosing === true || handover?.isDraining === true)
            return refusal("not_ready", "the cluster is stopping");
          return hasCluster() ? undefined : founder.refuse(features);
        },
        found: async (founding) => {
          const mayCreate = await founder.found(founding);
          for (const bucket of [buckets.own, buckets.source])
            if (mayCreate && bucket !== undefined) void warnOfAsides(runtime, bucket.archive);
          return mayCreate;
        },
        isShutDown: () => member?.isShutDown === true,
        isStranded: () => member?.isStranded === true,
        close: async (until) => {
          await founder.stop();
          return member !== undefined && hasCluster() ? member.close(until) : "closed";
        },
      },
      onNode: (event) => {
        const { type } = event;
        if (type === "started") look();
        else if (type === "linked") ownership?.linked(event.node);
        else if (type === "leaving") {
          void founder.stop();
          void ownership?.leaving();
          member?.leaving();
        } else if (type === "stopped") {
          void founder.stop();
          member?.stopped();
        }
      },
      beforeTurns: () => member?.noticeStall(),
      finish: () => {
        buckets.abort();
        return Promise.resolve();
      },
    }),
    pendingWork: (goal) => {
      if (commands.isRewinding) return "rewinds a key";
      if (member?.isLingering === true) return "waits to hear whether the others leave too";
      const isUnsaved = goal === "sleep" && coordinator?.isSavedAlone === false;
      return isUnsaved ? "saves to its bucket" : undefined;
    },
    status: () => ({
      ...(member && { bucket: member.status }),
      ...(fence.heldAt > 0 && { heldAt: founder?.heldDate ?? fence.heldAt }),
    }),
    metrics: () => (member === undefined ? [] : metricsOf(member.status)),
  } satisfies Hooks & {
    commands: BucketCommands;
    whenSaved(): Promise<void>;
    asides: AsideList | undefined;
  };
};

/** The parts that only a node with a bucket of its own has. */
function saversOf(runtime: Runtime, backups: Backups, buckets: Buckets | undefined) {
  if (buckets?.own === undefined) return {};
  const amend: Amend = async (found, next) => {
    // The founder completes its heads itself.
    if (!runtime.hasCluster() || next.genesis !== runtime.fence.generation?.genesis) return next;
    const owner = await ownership.confirm(found, next);
    return { ...next, owner, successor: handover.answer(found) };
  };
  const ownership = new Ownership(runtime, buckets);
  const heads = new HeadKeeper(buckets.own.archive, runtime.platform, amend);
  const coordinator = new Coordinator(runtime, backups, buckets, heads);
  const member = new Member(runtime, backups.cuts, buckets, coordinator);
  const handover = new Handover(runtime, buckets.own, coordinator, member);
  return { heads, coordinator, member, ownership, handover };
}

function countUnchanged({ partitions }: Runtime, marks: readonly StreamPosition[]): number {
  let count = 0;
  for (const [partition, { showsAll, history }] of partitions.held())
    if (showsAll && history?.hasChangedSince(marks[partition]!) === false) count += 1;
  return count;
}

function metricsOf(status: BucketStatus): readonly FeatureMetric[] {
  const { lagMs, oldestAt = 0, newestAt = 0 } = status;
  return (
    [
      ["lag_seconds", "the age of the changes that the bucket may lack", lagMs / 1_000],
      ["oldest_timestamp_seconds", "the time of the oldest instant", oldestAt / 1_000],
      ["newest_timestamp_seconds", "the time of the newest instant", newestAt / 1_000],
      ["bytes", "the compressed size of the newest instant", status.bytes],
      ["requests_total", "requests to the store", status.requests],
      ["uploaded_bytes_total", "bytes sent to the store", status.uploadedBytes],
      ["downloaded_bytes_total", "bytes read from the store", status.downloadedBytes],
    ] as const
  ).map(([name, help, value]) => ({ name: `bucket_${name}`, help, value }));
}
