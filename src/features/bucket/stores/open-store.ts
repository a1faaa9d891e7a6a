/** Checks the address of a bucket, fills in its defaults, and opens the store that it names. */
import path from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { LatticeError } from "../../../model/error.ts";
import { parseUrl } from "../../../model/parse-url.ts";
import { typeOf } from "../../../model/shown.ts";
import type { Platform } from "../../../platform/platform.ts";
import { amazonHost } from "./amazon-host.ts";
import { suppliedCredentials, type Credentials } from "./credentials.ts";
import { isWord } from "./exchange.ts";
import { FolderStore } from "./folder-store.ts";
import type { ObjectStore } from "./object-store.ts";
import { RoleCredentials } from "./role-credentials.ts";
import { roleFromEnvironment } from "./role.ts";
import type { S3Bucket } from "./s3-client.ts";
import { S3Store } from "./s3-store.ts";
import type { BucketCredentials, StoreAddress } from "./store-address.ts";
import { variable } from "./variable.ts";

/** S3 allows keys of 1,024 bytes, which leaves half for the names under the prefix. */
const prefixLengthMax = 512;
const defaultRegion = "us-east-1";
const forms = "s3://bucket, s3://bucket/prefix or file:///path";
/** Tigris has announced that its newer buckets take only virtual hosts. */
const tigrisHosts = ["t3.storage.dev", "fly.storage.tigris.dev"];

type Services = Pick<Platform, "clock" | "timers" | "ids"> & Partial<Pick<Platform, "logger">>;

/**
 * Opens a store without making a request.
 * @throws `invalid_argument` for a bad URL, endpoint, region or `AWS_` variable
 */
export function openStore(address: StoreAddress, platform: Services): ObjectStore {
  const url = checkStoreUrl(address.url, "the bucket's URL");
  if (url.startsWith("file:")) return new FolderStore(url, platform);
  const { host: bucket, pathname } = new URL(url);
  const region = address.region ?? variable("AWS_REGION", "AWS_DEFAULT_REGION") ?? defaultRegion;
  if (!/^[\w-]{1,64}$/.test(region)) {
    throw invalid("the bucket's region (AWS_REGION) must be a name such as eu-central-1 or auto");
  }
  const bases = basesOf(bucket, endpointOf(address), region);
  const prefix = pathname === "" ? "" : `${pathname.slice(1)}/`;
  const credentials = credentialsOf(address, region, platform);
  const encryption = encryptionHeaders();
  return new S3Store({ url, ...bases, prefix, region, credentials, encryption }, platform);
}

/** Whether two addresses, whose URLs are in their normal form, name one prefix at one endpoint. */
export function isSameStore(a: StoreAddress, b: StoreAddress | undefined): boolean {
  if (a.url !== b?.url) return false;
  if (a.url.startsWith("file:") || a.endpoint === b.endpoint) return true;
  const [first, second] = [a, b].map(endpointOf).map((one) => one && checkEndpoint(one));
  return first === second;
}

function endpointOf({ endpoint }: StoreAddress): string | undefined {
  return endpoint ?? variable("AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL");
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

/** Puts the bucket's name in the endpoint's path or, as a virtual host, before its host name. */
function basesOf(
  bucket: string,
  endpoint: string | undefined,
  region: string,
): Pick<S3Bucket, "base" | "virtualBase"> {
  const style = variable("AWS_S3_ADDRESSING_STYLE") ?? "auto";
  if (!["auto", "path", "virtual"].includes(style))
    throw invalid("AWS_S3_ADDRESSING_STYLE must be auto, path or virtual");
  const root = checkEndpoint(endpoint ?? `https://${amazonHost("s3", region)}`);
  const pathBase = `${root}/${bucket}`;
  const virtualBase = root.replace("://", `://${bucket}.`);
  // A name before an IP address makes no valid URL.
  if (style === "path" || parseUrl(virtualBase) === undefined)
    return { base: pathBase, virtualBase: pathBase };
  const isPreferred = endpoint === undefined || tigrisHosts.includes(new URL(root).hostname);
  // Certificates cover only plain names as host names.
  const isVirtual = style === "virtual" || (isPreferred && !/[._]/.test(bucket));
  return { base: isVirtual ? virtualBase : pathBase, virtualBase };
}

/** A function comes before a key in the environment, and that before a role, as in Amazon's SDKs. */
function credentialsOf(
  { credentials }: StoreAddress,
  region: string,
  platform: Services,
): Credentials {
  const hasKey = credentials !== undefined || variable("AWS_ACCESS_KEY_ID") !== undefined;
  const role = hasKey ? undefined : roleFromEnvironment(region);
  return role === undefined
    ? suppliedCredentials(credentials ?? credentialsFromEnvironment)
    : new RoleCredentials(role, platform);
}

/** Encryption is never guessed, because a header overrides the key that the bucket would choose. */
function encryptionHeaders(): Record<string, string> {
  const keyId = variable("AWS_SSE_KMS_KEY_ID");
  const method = variable("AWS_SERVER_SIDE_ENCRYPTION") ?? (keyId && "aws:kms");
  if (method === undefined) return {};
  if (!["AES256", "aws:kms", "aws:kms:dsse"].includes(method))
    throw invalid("AWS_SERVER_SIDE_ENCRYPTION must be AES256, aws:kms or aws:kms:dsse");
  const headers = { "x-amz-server-side-encryption": method };
  if (keyId === undefined) return headers;
  if (method === "AES256" || !isWord(keyId))
    throw invalid("AWS_SSE_KMS_KEY_ID must be a key's id or ARN, and cannot be used with AES256");
  return { ...headers, "x-amz-server-side-encryption-aws-kms-key-id": keyId };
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

function invalid(message: string): LatticeError {
  return new LatticeError("invalid_argument", message);
}
