/** Sums up what the nodes report about the cluster's bucket, and whether it is paused. */
import type { BucketStatus } from "../../features/bucket/bucket-status.ts";
import { bucketFeature } from "../../features/bucket/feature.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { bucketFacts, heldRemark, instantText } from "../../views/bucket-views.ts";
import { sum } from "../../views/sum.ts";
import type { BucketView, Finding, Overview, Remark } from "../../views/views.ts";
import { printable } from "../../views/wording.ts";
import type { Survey } from "./survey.ts";

/** @param now the wall clock's time, in milliseconds since the epoch */
export function bucketFieldsOf(
  health: Survey<"health">,
  now: number,
): Pick<Overview, "bucket" | "heldAt"> {
  const bucket = bucketViewOf(bucketsIn(health), now);
  const heldAt = heldAtOf(health);
  return { ...(bucket && { bucket }), ...(heldAt > 0 && { heldAt }) };
}

/** Describes a bucket that works. `bucketTroublesOf` lists the problems. */
export function bucketFindingsOf(health: Survey<"health">, now: number): readonly Finding[] {
  const bucket = bucketViewOf(bucketsIn(health), now);
  if (bucket === undefined || bucketTroublesOf(health).length > 0) return [];
  const facts = Object.entries(bucketFacts(bucket)).map(([name, fact]) => `${name}: ${fact}`);
  return [{ isGood: true, what: facts.join("; ") }];
}

/** A pause is a problem, or a cluster could go into service with no timer firing and no key expiring. */
export function pauseTroublesOf(health: Survey<"health">): readonly Remark[] {
  const heldAt = heldAtOf(health);
  return heldAt === 0 ? [] : [heldRemark(heldAt)];
}

function heldAtOf(health: Survey<"health">): number {
  return Math.max(0, ...[...health.values()].map(({ status }) => status.heldAt ?? 0));
}

/** The time on the clock that dates instants. */
export async function bucketNowOf({ parts }: LatticeNode): Promise<number> {
  return (await parts.feature(bucketFeature)?.commands.now()) ?? parts.clusterNow();
}

export async function savedAsideOf({ parts }: LatticeNode): Promise<readonly Remark[]> {
  const asides = (await parts.feature(bucketFeature)?.asides?.read()) ?? [];
  return asides.map(({ archive, head, at }) => {
    const what = `state of ${instantText(at)} is saved aside`;
    const url = printable(archive.url);
    if (head.isLoaded === true)
      return {
        what: `${what}, and the cluster went on from it`,
        advice: `delete ${url} once the bucket has a later instant`,
      };
    return {
      what: head.follows === undefined ? `${what}, and a plain start does not load it` : what,
      advice: `start a copy with --from ${url} to use it, and delete that folder when you no longer need it`,
    };
  });
}

export function bucketTroublesOf(health: Survey<"health">): readonly Remark[] {
  const buckets = bucketsIn(health);
  const [newest] = buckets;
  if (newest === undefined) return [];
  const url = printable(newest.url);
  const others = [...health].flatMap(([id, { status }]): Remark[] => {
    if (status.bucket?.url === newest.url) return [];
    const has = status.bucket ? `the bucket ${printable(status.bucket.url)}` : "no bucket";
    return [
      {
        what: `${id} has ${has}, while other nodes save to ${url}`,
        advice: `the cluster is saved only if all nodes have the same bucket: restart ${id} with --bucket ${url}`,
      },
    ];
  });
  // All nodes repeat what the coordinator tells them, so one of them is enough.
  const { problem, isAside } = buckets.find((each) => each.problem !== undefined) ?? {};
  if (problem === undefined) return others;
  const advice = isAside
    ? "to keep this cluster instead, restart its lost nodes, or run latticework forget for each"
    : "the nodes keep trying; see to any dead nodes first, and otherwise check the store and the logs";
  return [...others, { what: printable(problem), advice }];
}

/** The nodes' reports on their buckets, beginning with the one that knows the newest instant. */
function bucketsIn(health: Survey<"health">): readonly BucketStatus[] {
  return [...health.values()]
    .flatMap(({ status }) => status.bucket ?? [])
    .sort((a, b) => (b.newestAt ?? 0) - (a.newestAt ?? 0));
}

function bucketViewOf(buckets: readonly BucketStatus[], now: number): BucketView | undefined {
  if (buckets[0] === undefined) return undefined;
  const { url, oldestAt, newestAt, bytes } = buckets[0];
  const hasInstant = oldestAt !== undefined && newestAt !== undefined;
  return {
    url,
    ...(hasInstant && { kept: { oldestAt, newestAt, ageMs: Math.max(0, now - newestAt) } }),
    lagMs: Math.max(...buckets.map(({ lagMs }) => lagMs)),
    bytes,
    requests: sum(buckets, ({ requests }) => requests),
    uploadedBytes: sum(buckets, ({ uploadedBytes }) => uploadedBytes),
    downloadedBytes: sum(buckets, ({ downloadedBytes }) => downloadedBytes),
  };
}
