/** An `ObjectStore` on Amazon S3, or on a store that speaks its protocol. */
import { createHash, getFips } from "node:crypto";
import { LatticeError } from "../../../model/error.ts";
import { letOthersRun } from "../../../platform/pause.ts";
import type { Platform } from "../../../platform/platform.ts";
import { Attempts, type Attempt } from "./attempts.ts";
import { objectBytesMax } from "./exchange.ts";
import { listedMax, type ByteRange, type ObjectStore, type StoredObject } from "./object-store.ts";
import { elements, isMissingKey, refusal, textOf, type Answer } from "./s3-answer.ts";
import { S3Client, type S3Bucket } from "./s3-client.ts";

/** A body is hashed in slices of this size, between which other work runs. */
const hashedBytesMax = 1024 ** 2;
/** S3 returns pages without keys, but with more to come, while it passes over deleted objects. */
const emptyPagesMax = 1_000;

export interface S3Place extends S3Bucket {
  readonly url: string;
  /** What all keys begin with: empty, or ending in a slash. */
  readonly prefix: string;
  /** The headers with which every upload asks to be encrypted, if any. */
  readonly encryption: Readonly<Record<string, string>>;
}

type Services = Pick<Platform, "clock" | "timers">;

export class S3Store implements ObjectStore {
  readonly url: string;
  readonly #place: S3Place;
  readonly #platform: Services;
  readonly #client: S3Client;
  readonly #attempts: Attempts;
  /** Whether If-Match has worked with the ETag as the store gave it, or only without its quotes. */
  #tagForm: "given" | "bare" | undefined;

  constructor(place: S3Place, platform: Services) {
    this.url = place.url;
    this.#place = place;
    this.#platform = platform;
    this.#client = new S3Client(place, platform);
    this.#attempts = new Attempts(platform.timers);
  }

  get(key: string, range?: ByteRange): Promise<StoredObject | undefined> {
    return this.#attempts.run(`reading ${this.url}/${key}`, async (attempt) => {
      const request = { method: "GET", target: this.#place.prefix + key } as const;
      const { offset, length } = range ?? { offset: 0, length: objectBytesMax };
      // HTTP cannot ask for an empty range.
      const headers = range && { range: `bytes=${offset}-${offset + Math.max(1, length) - 1}` };
      let answer = await this.#client.send(attempt, { ...request, headers: headers ?? {} });
      // The object ends before the range begins, and this answer does not tell its version.
      if (answer.status === 416) answer = await this.#client.send(attempt, request);
      if (isMissingKey(answer)) return undefined;
      const version = this.#versionIn(attempt, answer);
      if (answer.status === 200) {
        return { bytes: answer.bytes.subarray(offset, offset + length), version };
      }
      const isAsked = answer.headers.get("content-range")?.startsWith(`bytes ${offset}-`) === true;
      if (range === undefined || !isAsked) throw this.#refusal(attempt, answer);
      return { bytes: answer.bytes.subarray(0, length), version };
    });
  }

  put(key: string, bytes: Uint8Array): Promise<void> {
    return this.#attempts.run(`writing ${this.url}/${key}`, async (attempt) => {
      this.#versionIn(attempt, await this.#write(attempt, key, bytes, {}));
    });
  }

  swap(key: string, bytes: Uint8Array, expected: string | undefined): Promise<string | undefined> {
    return this.#attempts.run(`writing ${this.url}/${key}`, async (attempt) => {
      const writeIf = async (condition: Record<string, string>): Promise<string | undefined> => {
        const answer = await this.#write(attempt, key, bytes, condition);
        // Amazon answers If-Match on a missing object with 404, and other stores with 412.
        const isUnmet = answer.status === 412 || (expected !== undefined && isMissingKey(answer));
        return isUnmet ? undefined : this.#versionIn(attempt, answer);
      };
      if (expected === undefined) return writeIf({ "if-none-match": "*" });
      const replace = async (form: "given" | "bare"): Promise<string | undefined> => {
        const tag = form === "bare" ? expected.replaceAll('"', "") : expected;
        const version = await writeIf({ "if-match": tag });
        if (version !== undefined) this.#tagForm = form;
        return version;
      };
      if (this.#tagForm !== undefined) return replace(this.#tagForm);
      const version = await replace("given");
      if (version !== undefined) return version;
      // Ceph matches only bare ETags. Others reject those, or might ignore such a condition, so one
      // is sent only to a store that has just refused the right ETag.
      return (await this.get(key))?.version === expected ? replace("bare") : undefined;
    });
  }

  list(folder: string, after?: string): Promise<readonly string[]> {
    return this.#attempts.run(`listing ${this.url}/${folder}`, async (attempt) => {
      const { prefix } = this.#place;
      const query = new URLSearchParams({
        "list-type": "2",
        prefix: prefix + folder,
        delimiter: "/",
        "max-keys": String(listedMax),
      });
      if (after !== undefined) query.set("start-after", prefix + after);
      for (let pageCount = 0; pageCount < emptyPagesMax; pageCount++) {
        const target = `?${query.toString().replaceAll("+", "%20")}`;
        const answer = await this.#client.send(attempt, { method: "GET", target });
        const xml = textOf(answer);
        if (answer.status !== 200 || !xml.includes("</ListBucketResult>")) {
          throw this.#refusal(attempt, answer);
        }
        // Web consoles make a folder by writing an object of the folder's name.
        const keys = elements(xml, "Key")
          .map((key) => key.slice(prefix.length))
          .filter((key) => key !== folder && /^[\w./-]+$/.test(key));
        if (keys.some((key, index) => key <= (keys[index - 1] ?? after ?? ""))) {
          const advice = "the store does not list keys in order; use a general purpose bucket";
          throw new LatticeError("incompatible", `${attempt.what}: ${advice}`);
        }
        if (keys.length > 0 || elements(xml, "IsTruncated")[0] !== "true") return keys;
        const [token] = elements(xml, "NextContinuationToken");
        if (token === undefined) throw this.#refusal(attempt, answer);
        query.set("continuation-token", token);
      }
      const advice = "let a lifecycle rule remove old versions and delete markers";
      const problem = `${emptyPagesMax} pages in a row were empty; ${advice}`;
      throw new LatticeError("failed_precondition", `${attempt.what}: ${problem}`);
    });
  }

  delete(key: string): Promise<void> {
    return this.#attempts.run(`deleting ${this.url}/${key}`, async (attempt) => {
      const target = this.#place.prefix + key;
      const answer = await this.#client.send(attempt, { method: "DELETE", target });
      const isGone = answer.status === 204 || answer.status === 200 || isMissingKey(answer);
      if (!isGone) throw this.#refusal(attempt, answer);
    });
  }

  close(): void {
    this.#attempts.abortAll();
    this.#place.credentials.close?.();
  }

  async #write(
    attempt: Attempt,
    key: string,
    body: Uint8Array,
    condition: Readonly<Record<string, string>>,
  ): Promise<Answer> {
    const headers = {
      // Proxies compress by content type, so this one also keeps them from changing the object.
      "content-type": "application/octet-stream",
      ...(await checksumOf(body, this.#platform)),
      ...this.#place.encryption,
      ...condition,
    };
    return this.#client.send(attempt, {
      method: "PUT",
      target: this.#place.prefix + key,
      headers,
      body,
    });
  }

  /** The version in a successful answer about an object. Throws for any other answer. */
  #versionIn(attempt: Attempt, answer: Answer): string {
    const tag = answer.headers.get("etag");
    const isSuccess = answer.status === 200 || answer.status === 206;
    if (!isSuccess || tag === null) throw this.#refusal(attempt, answer);
    // A proxy that compresses marks the tag as weak, and a weak tag never meets If-Match.
    return tag.replace(/^W\//, "");
  }

  #refusal(attempt: Attempt, answer: Answer): LatticeError {
    return refusal(attempt.what, answer, this.#place.region);
  }
}

/** The header with a body's checksum, which Object Lock demands. Every store knows MD5, but FIPS forbids it. */
async function checksumOf(body: Uint8Array, platform: Services): Promise<Record<string, string>> {
  const isFips = getFips() === 1;
  const hash = createHash(isFips ? "sha256" : "md5");
  for (let at = 0; at < body.length; at += hashedBytesMax) {
    if (at > 0) await letOthersRun(platform);
    hash.update(body.subarray(at, at + hashedBytesMax));
  }
  return { [isFips ? "x-amz-checksum-sha256" : "content-md5"]: hash.digest("base64") };
}
