/** Opens the bucket of a starting node, and the one that its cluster is copied from. */
import type { Platform } from "../../platform/platform.ts";
import { Archive } from "./archive.ts";
import { Fingerprints } from "./ownership/fingerprint.ts";
import type { Gzip } from "./format/gzip.ts";
import type { Head } from "./format/head.ts";
import type { ObjectStore } from "./stores/object-store.ts";
import { isSameStore } from "./stores/open-store.ts";
import type { StoreAddress } from "./stores/store-address.ts";

/** The real object stores, or simulated ones. */
export interface Stores {
  open(address: StoreAddress): ObjectStore;
  readonly gzip: Gzip;
}

interface Settings {
  readonly cluster: string;
  readonly acceptDeploys: boolean;
  readonly secrets: readonly string[];
  readonly join: readonly string[];
  readonly minNodes: number;
  readonly bucket: (StoreAddress & Omit<OwnBucket, "archive">) | undefined;
  readonly from: (StoreAddress & { readonly at: number | undefined }) | undefined;
}

export interface OwnBucket {
  readonly archive: Archive;
  readonly everyMs: number;
  /** Whether the user has chosen `everyMs`, and so accepts that a crash of the only node loses that much. */
  readonly acceptsLoss: boolean;
  /** How long past instants are kept, if the node was given that option. */
  readonly keepMs?: number | undefined;
  readonly takeOver?: boolean | undefined;
  readonly force?: boolean | undefined;
}

export interface Buckets extends Pick<Settings, "cluster" | "acceptDeploys"> {
  readonly hasDisk: boolean;
  readonly fingerprints: Fingerprints;
  /** Whether the node needs others to create a cluster, and can find them only through its bucket. */
  readonly seeksPeers: boolean;
  /** The bucket to which the cluster saves its state. */
  readonly own: OwnBucket | undefined;
  /** The bucket of the cluster that this one is a copy of. */
  readonly source: { readonly archive: Archive; readonly at: number | undefined } | undefined;
  /** Whether `from` names the node's own bucket, which permits loading it in doubtful cases. */
  readonly isLoadForced: boolean;
  /** The node's own bucket, opened with the settings of `from`. Other credentials may lead to a different one. */
  readonly namesake: Archive | undefined;
  /** The own bucket's head when the node started, if it could be read. */
  firstHead: Head | undefined;
  /** Makes the requests under way fail at once. */
  abort(): void;
}

/** Returns `undefined` for a node that has neither bucket. It makes no request. */
export function openBuckets(
  { cluster, acceptDeploys, secrets, join, minNodes, bucket, from }: Settings,
  { stores, platform, hasDisk }: { stores: Stores; platform: Platform; hasDisk: boolean },
): Buckets | undefined {
  if (bucket === undefined && from === undefined) return undefined;
  const open = (address: StoreAddress): Archive =>
    new Archive(stores.open(address), stores.gzip, platform);
  const isLoadForced = from !== undefined && isSameStore(from, bucket);
  const own = bucket && { ...bucket, archive: open(bucket) };
  const namesake = isLoadForced ? open(from) : undefined;
  const source = from && !isLoadForced ? { archive: open(from), at: from.at } : undefined;
  const abort = (): void => {
    own?.archive.abort();
    source?.archive.abort();
    namesake?.abort();
  };
  return {
    cluster,
    acceptDeploys,
    hasDisk,
    fingerprints: new Fingerprints(secrets),
    seeksPeers: minNodes > 1 && join.length === 0,
    own,
    source,
    isLoadForced,
    namesake,
    firstHead: undefined,
    abort,
  };
}
