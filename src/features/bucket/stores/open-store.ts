/** Checks the address of a bucket, fills in its defaults, and opens the store that it names. */
import path from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { LatticeError } from "../../../model/error.ts";
import { parseUrl } from "../../../model/parse-url.ts";
import { typeOf } from "../../../model/shown.ts";
import type { Platform } from "../../../platform/platform.ts";
import { FolderStore } from "./folder-store.ts";
import type { ObjectStore } from "./object-store.ts";
import { S3Store } from "./s3-store.ts";
import type { BucketCredentials, StoreAddress } from "./store-address.ts";

/** S3 allows keys of 1,024 bytes, which leaves half for the names under the prefix. */
const prefixLengthMax = 512;
const defaultRegion = "us-east-1";
const forms = "s3://bucket, s3://bucket/prefix or file:///path";

/**
 * Opens a store without making a request.
 * @throws `invalid_argument` for a bad URL, endpoint or region
 */
export function openStore(
  address: StoreAddress,
  platform: Pick<Platform, "clock" | "timers" | "ids">,
): ObjectStore {
  const url = checkStoreUrl(address.url, "the bucket's URL");
  if (url.startsWith("file:")) return new FolderStore(url, platform);
  const { host: bucket, pathname } = new URL(url);
  const region = address.region ?? variable("AWS_REGION", "AWS_DEFAULT_REGION") ?? defaultRegion;
  if (!/^[\w-]{1,64}$/.test(region)) {
    throw invalid("the bucket's region (AWS_REGION) must be a name such as eu-central-1 or auto");
  }
  const endpoint = address.endpoint ?? variable("AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL");
  const base =
    endpoint === undefined ? amazonAddress(bucket, region) : `${checkEndpoint(endpoint)}/${bucket}`;
  const prefix = pathname === "" ? "" : `${pathname.slice(1)}/`;
  const credentials = address.credentials ?? credentialsFromEnvironment;
  return new S3Store({ url, base, prefix, region, credentials }, platform);
}

/**
 * Returns the normal form of a store's URL, which has no trailing slash. Errors never quote the
 * URL, because a malformed one may contain a secret anywhere.
 * @param what names the option in errors
 * @throws `invalid_argument`
 */
export function checkStoreUrl(url: unknown, what: string): string {
  if (typeof url !== "string") throw invalid(`${what} must be ${forms}, not ${typeOf(url)}`);
  if (/^file:\/\/\//i.test(url) && !/[?#]/.test(url)) return checkFolderUrl(url, what);
  if (/^file:/i.test(url)) {
    throw invalid(
      `${what} must be an absolute path after file://, as in file:///mnt/shop, with %23 for "#" and %3F for "?"`,
    );
  }
  if (/[@?#]/.test(url)) {
    throw invalid(
      `${what} must be ${forms}, without credentials or parameters: set AWS_ACCESS_KEY_ID, ` +
        "AWS_SECRET_ACCESS_KEY, AWS_REGION and AWS_ENDPOINT_URL instead",
    );
  }
  if (!/^s3:\/\//i.test(url)) {
    throw invalid(`${what} must be ${forms}; the address of a store goes in AWS_ENDPOINT_URL`);
  }
  const [bucket = "", ...rest] = url.slice("s3://".length).split("/");
  if (!/^[a-z0-9][a-z0-9._-]{1,220}[a-z0-9]$/.test(bucket)) {
    throw invalid(
      `${what} must name a bucket after s3://, in three or more lower-case letters, digits and ` +
        '"-._"; the address of a store goes in AWS_ENDPOINT_URL',
    );
  }
  const names = rest.filter((name) => name !== "");
  const isPlain = names.every((name) => /^[\w.-]+$/.test(name) && name !== "." && name !== "..");
  if (!isPlain || names.join("/").length > prefixLengthMax) {
    throw invalid(
      `${what} must have a prefix of at most ${prefixLengthMax} ASCII letters, digits and "-._/", ` +
        'with no folder named "." or ".."',
    );
  }
  return `s3://${[bucket, ...names].join("/")}`;
}

/** The address of a bucket at Amazon, whose certificates cover only plain names as host names. */
export function amazonAddress(bucket: string, region: string): string {
  const host = `s3.${region}.amazonaws.com${region.startsWith("cn-") ? ".cn" : ""}`;
  return /[._]/.test(bucket) ? `https://${host}/${bucket}` : `https://${bucket}.${host}`;
}

function checkFolderUrl(url: string, what: string): string {
  let folder: string;
  try {
    folder = path.resolve(fileURLToPath(url));
  } catch {
    throw invalid(`${what} is not a valid path: write it as in file:///mnt/shop, with %25 for "%"`);
  }
  if (path.dirname(folder) === folder) {
    throw invalid(`${what} must name a folder of its own, as in file:///mnt/shop`);
  }
  return pathToFileURL(folder).href;
}

function checkEndpoint(endpoint: string): string {
  const url = /^https?:\/\/[^@?#]+$/i.test(endpoint) ? parseUrl(endpoint) : undefined;
  if (url === undefined) {
    throw invalid(
      "the bucket's endpoint (AWS_ENDPOINT_URL) must be an address such as " +
        "https://store.example.com, without credentials or parameters",
    );
  }
  return url.origin + url.pathname.replace(/\/+$/, "");
}

/** The store refuses the empty texts that stand for missing variables, and says what to set. */
function credentialsFromEnvironment(): BucketCredentials {
  return {
    accessKeyId: variable("AWS_ACCESS_KEY_ID") ?? "",
    secretAccessKey: variable("AWS_SECRET_ACCESS_KEY") ?? "",
    sessionToken: variable("AWS_SESSION_TOKEN"),
  };
}

/** The value of the first of these environment variables that is not empty. */
function variable(...names: readonly string[]): string | undefined {
  return names.map((name) => process.env[name]?.trim() ?? "").find((value) => value !== "");
}

function invalid(message: string): LatticeError {
  return new LatticeError("invalid_argument", message);
}
