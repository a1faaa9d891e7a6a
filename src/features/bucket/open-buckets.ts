/** Opens the bucket of a starting node, and the one that its cluster is copied from. */
import type { Platform } from "../../platform/platform.ts";
import { Archive } from "./archive.ts";
import type { Gzip } from "./format/gzip.ts";
import type { Head } from "./format/head.ts";
import type { ObjectStore } from "./stores/object-store.ts";
import type { StoreAddress } from "./stores/store-address.ts";

/** The real object stores, or simulated ones. */
export interface Stores {
  open(address: StoreAddress): ObjectStore;
  readonly gzip: Gzip;
}

interface Settings {
  readonly cluster: string;
  readonly acceptDeploys: boolean;
  readonly bucket: (StoreAddress & Pick<OwnBucket, "everyMs" | "keepMs">) | undefined;
  readonly from: (StoreAddress & { readonly at: number | undefined }) | undefined;
}

export interface OwnBucket {
  readonly archive: Archive;
  readonly everyMs: number;
  readonly keepMs: number;
}

export interface Buckets extends Pick<Settings, "cluster" | "acceptDeploys"> {
  readonly hasDisk: boolean;
  /** The bucket to which the cluster saves its state. */
  readonly own: OwnBucket | undefined;
  /** The bucket of the cluster that this one is a copy of. */
  readonly source: { readonly archive: Archive; readonly at: number | undefined } | undefined;
  /** Whether `from` names the node's own bucket, which permits loading it in doubtful cases. */
  readonly isLoadForced: boolean;
  /** The own bucket's head when the node started, if it could be read. */
  firstHead: Head | undefined;
  /** Makes the requests under way fail at once. */
  abort(): void;
}

/** Returns `undefined` for a node that has neither bucket. It makes no request. */
export function openBuckets(
  { cluster, acceptDeploys, bucket, from }: Settings,
  { stores, platform, hasDisk }: { stores: Stores; platform: Platform; hasDisk: boolean },
): Buckets | undefined {
  if (bucket === undefined && from === undefined) return undefined;
  const open = (address: StoreAddress): Archive =>
    new Archive(stores.open(address), stores.gzip, platform);
  const isLoadForced = from?.url === bucket?.url;
  const own = bucket && { archive: open(bucket), everyMs: bucket.everyMs, keepMs: bucket.keepMs };
  const source = from && !isLoadForced ? { archive: open(from), at: from.at } : undefined;
  const abort = (): void => {
    own?.archive.abort();
    source?.archive.abort();
  };
  return {
    cluster,
    acceptDeploys,
    hasDisk,
    own,
    source,
    isLoadForced,
    firstHead: undefined,
    abort,
  };
}
