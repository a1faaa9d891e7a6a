/** The options of `startNode` for the cluster's bucket, and for starting a copy from another. */
import { boolean, checkOptions, hidden, integer, invalid } from "../definition/checks/options.ts";
import { checkStoreUrl, isSameStore } from "../features/bucket/stores/open-store.ts";
import type { StoreAddress } from "../features/bucket/stores/store-address.ts";
import { parseIsoTime } from "../platform/iso-time.ts";

export interface BucketOptions extends StoreAddress {
  /**
   * How often the cluster saves what has changed, in milliseconds: 1,000 … 3,600,000. Setting it accepts
   * that a single node without `dataDir` loses that much in a crash.
   * @default 10,000; but such a node answers each change after the next save, and saves at most once a second
   */
  readonly everyMs?: number | undefined;
  /**
   * How long earlier instants are kept, in milliseconds, at least 60,000. The newest is always kept.
   * @default seven days, or the time that the bucket was last given if that is longer
   */
  readonly keepMs?: number | undefined;
  /**
   * Asks a running cluster that this node cannot reach to hand the bucket over. That cluster saves its
   * state, and then refuses calls and reports that it is not ready.
   * @default false: waits until that cluster stops
   */
  readonly takeOver?: boolean | undefined;
  /**
   * Uses the bucket even if it was saved with another secret, or is newer than this node's data
   * folder, whose state then replaces it. Set it for one start only.
   * @default false
   */
  readonly force?: boolean | undefined;
}

/** The bucket of another cluster. Its endpoint, region and credentials default to those of `bucket`. */
export interface FromOptions extends StoreAddress {
  /**
   * The copy starts from the newest instant at or before this time: a `Date`, or an ISO time with a
   * zone, such as `"2026-12-28T10:15Z"`.
   * @default the newest instant
   */
  readonly at?: Date | string | undefined;
}

export interface BucketSettings {
  readonly bucket:
    (BucketOptions & { readonly everyMs: number; readonly acceptsLoss: boolean }) | undefined;
  /** `at` is in milliseconds since the epoch. */
  readonly from: (StoreAddress & { readonly at: number | undefined }) | undefined;
}

const text = {
  wanted: "a string",
  accepts: (value: unknown): value is string => typeof value === "string" && value !== "",
  got: hidden,
};
const addressRules = {
  url: undefined,
  endpoint: text,
  region: text,
  credentials: {
    wanted: "a function that returns { accessKeyId, secretAccessKey }",
    accepts: (value: unknown): value is NonNullable<StoreAddress["credentials"]> =>
      typeof value === "function",
    got: hidden,
  },
};
const bucketRules = {
  ...addressRules,
  everyMs: { ...integer(1_000, 3_600_000), default: 10_000 },
  keepMs: integer(60_000),
  takeOver: boolean,
  force: boolean,
};
const fromRules = {
  ...addressRules,
  at: {
    wanted: "an ISO time with a zone, such as 2026-12-28T10:15Z",
    accepts: (value: unknown): value is Date | string => timeOf(value) !== undefined,
  },
};
const example = '{ url: "s3://shop/prod" }';

/** Validates `bucket` and `from`. @throws LatticeError `invalid_argument` */
export function checkBucketOptions(options: {
  readonly bucket?: string | BucketOptions | undefined;
  readonly from?: string | FromOptions | undefined;
}): BucketSettings {
  const bucket = options.bucket === undefined ? undefined : checkBucket(asObject(options.bucket));
  const from = options.from === undefined ? undefined : checkFrom(asObject(options.from), bucket);
  return { bucket, from };
}

function checkBucket(given: BucketOptions): BucketSettings["bucket"] {
  const checked = checkOptions("bucket", given, bucketRules, example);
  const url = checkStoreUrl(given.url, "bucket (--bucket)");
  return { ...checked, url, acceptsLoss: given.everyMs !== undefined };
}

function checkFrom(given: FromOptions, bucket: StoreAddress | undefined): BucketSettings["from"] {
  const checked = checkOptions("from", given, fromRules, example);
  const url = checkStoreUrl(given.url, "from (--from)");
  if (
    checked.at !== undefined &&
    isSameStore({ url, endpoint: checked.endpoint ?? bucket?.endpoint }, bucket)
  ) {
    const advice = "give the copy a prefix of its own (--bucket)";
    throw invalid("from", `at (--at) would undo everything since then at every start: ${advice}`);
  }
  // Credentials for one store must not be sent to another.
  const shared = checked.endpoint === undefined ? bucket : undefined;
  const { endpoint = shared?.endpoint, region = shared?.region } = checked;
  const { credentials = shared?.credentials } = checked;
  return { url, endpoint, region, credentials, at: timeOf(checked.at) };
}

function asObject<T extends StoreAddress>(given: string | T): T | StoreAddress {
  if (given instanceof URL) return { url: given.href };
  return typeof given === "string" ? { url: given } : given;
}

function timeOf(value: unknown): number | undefined {
  if (typeof value === "string") return parseIsoTime(value);
  const isDate = Object.prototype.toString.call(value) === "[object Date]";
  return isDate && !Number.isNaN(Number(value)) ? Number(value) : undefined;
}
