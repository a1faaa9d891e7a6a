/**
 * An `ObjectStore` on Amazon S3, or on a store that speaks its protocol.
 *
 * `aws4fetch` only signs. Its own `fetch` would retry, and a repeated conditional write is refused
 * because of its first attempt. Bodies are not signed, so nothing large is hashed here.
 *
 * A request has no fixed time limit. It fails when it stops making progress, so a small one fails
 * soon and a large one may take long on a slow link.
 */
import { AwsV4Signer } from "aws4fetch";
import { LatticeError } from "../../../model/error.ts";
import { isoTime } from "../../../platform/iso-time.ts";
import type { Clock, Platform } from "../../../platform/platform.ts";
import { Attempts, type Attempt } from "./attempts.ts";
import { listedMax, type ByteRange, type ObjectStore, type StoredObject } from "./object-store.ts";
import { elements, isMissingKey, refusal, textOf, type Answer } from "./s3-answer.ts";
import type { BucketCredentials } from "./store-address.ts";

/** A request fails if it moves less than `pieceBytes` in this time. */
const stallMs = 10_000;
const pieceBytes = 64 * 1024;
/**
 * How much of an upload may wait in the buffers of sockets and proxies, where its progress cannot be
 * seen. Each piece that may be there adds `bufferedPieceMs` to the time limit.
 */
const bufferedPiecesMax = 64;
const bufferedPieceMs = 1_000;
const objectBytesMax = 1024 ** 3;
/** Of an error's body, only about this much is read. */
const refusalBytesMax = 64 * 1024;
/** S3 returns pages without keys, but with more to come, while it passes over deleted objects. */
const emptyPagesMax = 1_000;

export interface S3Place {
  readonly url: string;
  /** The bucket's HTTP address, without a trailing slash. */
  readonly base: string;
  /** What all keys begin with: empty, or ending in a slash. */
  readonly prefix: string;
  readonly region: string;
  readonly credentials: () => BucketCredentials | Promise<BucketCredentials>;
}

interface S3Request {
  readonly method: "GET" | "PUT" | "DELETE";
  /** What follows the bucket's address and a slash: a whole key, or a query. */
  readonly target: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
}

export class S3Store implements ObjectStore {
  readonly url: string;
  readonly #place: S3Place;
  readonly #clock: Clock;
  readonly #attempts: Attempts;

  constructor(place: S3Place, platform: Pick<Platform, "clock" | "timers">) {
    this.url = place.url;
    this.#place = place;
    this.#clock = platform.clock;
    this.#attempts = new Attempts(platform.timers);
  }

  get(key: string, range?: ByteRange): Promise<StoredObject | undefined> {
    return this.#attempts.run(`reading ${this.url}/${key}`, async (attempt) => {
      const request = { method: "GET", target: this.#place.prefix + key } as const;
      const { offset, length } = range ?? { offset: 0, length: objectBytesMax };
      // HTTP cannot ask for an empty range.
      const headers = range && { range: `bytes=${offset}-${offset + Math.max(1, length) - 1}` };
      let answer = await this.#send(attempt, { ...request, headers: headers ?? {} });
      // The object ends before the range begins, and this answer does not tell its version.
      if (answer.status === 416) answer = await this.#send(attempt, request);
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
      const condition =
        expected === undefined ? { "if-none-match": "*" } : { "if-match": expected };
      const answer = await this.#write(attempt, key, bytes, condition);
      // Amazon answers If-Match on a missing object with 404, and other stores with 412.
      if (answer.status === 412 || (expected !== undefined && isMissingKey(answer))) {
        return undefined;
      }
      return this.#versionIn(attempt, answer);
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
        const answer = await this.#send(attempt, { method: "GET", target });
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
      const answer = await this.#send(attempt, { method: "DELETE", target });
      const isGone = answer.status === 204 || answer.status === 200 || isMissingKey(answer);
      if (!isGone) throw this.#refusal(attempt, answer);
    });
  }

  close(): void {
    this.#attempts.abortAll();
  }

  #write(
    attempt: Attempt,
    key: string,
    body: Uint8Array,
    condition: Readonly<Record<string, string>>,
  ): Promise<Answer> {
    // Proxies compress by content type, so this one also keeps them from changing the object.
    const headers = { "content-type": "application/octet-stream", ...condition };
    return this.#send(attempt, { method: "PUT", target: this.#place.prefix + key, headers, body });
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

  async #send(attempt: Attempt, request: S3Request): Promise<Answer> {
    const { base, region } = this.#place;
    const { method, body } = request;
    const credentials = await credentialsFor(attempt, this.#place);
    const { host } = new URL(base);
    try {
      attempt.allow(stallMs, host);
      const { url, headers } = await new AwsV4Signer({
        ...credentials,
        method,
        url: `${base}/${request.target}`,
        headers: { ...request.headers, "x-amz-content-sha256": "UNSIGNED-PAYLOAD" },
        service: "s3",
        region,
        datetime: isoTime(this.#clock.wallNow()).replace(/[:-]|\.\d+/g, ""),
      }).sign();
      const signature = headers.get("authorization")?.split("=").at(-1) ?? "";
      // This header is not signed, because proxies rewrite it.
      headers.set("accept-encoding", "identity");
      // S3 refuses a streamed body of unknown length.
      if (body !== undefined) headers.set("content-length", String(body.length));
      const response = await fetch(url, {
        method,
        headers,
        body: body === undefined ? null : upload(attempt, body, host),
        duplex: "half",
        redirect: "manual",
        signal: attempt.signal,
      });
      const bytes = await download(attempt, response, host);
      const secrets = [...Object.values(credentials), signature];
      return { status: response.status, headers: response.headers, bytes, secrets };
    } catch (error) {
      throw error instanceof LatticeError ? error : networkError(attempt.what, host, error);
    }
  }
}

async function credentialsFor(
  attempt: Attempt,
  place: S3Place,
): Promise<{ accessKeyId: string; secretAccessKey: string; sessionToken?: string }> {
  attempt.allow(stallMs, "the `credentials` function");
  let given: Partial<BucketCredentials>;
  try {
    const { credentials } = place;
    const { accessKeyId, secretAccessKey, sessionToken } = await credentials();
    given = { accessKeyId, secretAccessKey, sessionToken };
  } catch (error) {
    // The error's message is left out, because a parser's message quotes what it has read.
    const problem = `the \`credentials\` function failed with ${kindOf(error)}`;
    throw new LatticeError("unavailable", `${attempt.what}: ${problem}`);
  }
  const { accessKeyId, secretAccessKey, sessionToken = "" } = given;
  if (isWord(accessKeyId) && isWord(secretAccessKey)) {
    if (sessionToken === "") return { accessKeyId, secretAccessKey };
    if (isWord(sessionToken)) return { accessKeyId, secretAccessKey, sessionToken };
  }
  throw new LatticeError(
    "unauthenticated",
    `${attempt.what}: the credentials are missing or malformed; set AWS_ACCESS_KEY_ID and ` +
      "AWS_SECRET_ACCESS_KEY, or return { accessKeyId, secretAccessKey } from `credentials`, " +
      "without spaces or line breaks",
  );
}

function isWord(value: unknown): value is string {
  return typeof value === "string" && /^[!-~]+$/.test(value);
}

/** Hands out a large body in pieces, each of which shows that the upload makes progress. */
function upload(attempt: Attempt, body: Uint8Array, host: string): Uint8Array | ReadableStream {
  if (body.length <= pieceBytes) return body;
  let pieceCount = 0;
  return new ReadableStream<Uint8Array>({
    pull(controller) {
      const start = pieceCount++ * pieceBytes;
      attempt.allow(stallMs + Math.min(pieceCount, bufferedPiecesMax) * bufferedPieceMs, host);
      if (start < body.length) controller.enqueue(body.subarray(start, start + pieceBytes));
      else controller.close();
    },
  });
}

async function download(attempt: Attempt, response: Response, host: string): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  let progressLength = 0;
  attempt.allow(stallMs, host);
  for await (const chunk of (response.body ?? []) as AsyncIterable<Uint8Array>) {
    chunks.push(chunk);
    length += chunk.length;
    if (!response.ok && length > refusalBytesMax) break;
    if (length > objectBytesMax) {
      const problem = `the answer exceeds ${objectBytesMax} bytes; check the URL and the endpoint`;
      throw new LatticeError("too_large", `${attempt.what}: ${problem}`);
    }
    if (length - progressLength < pieceBytes) continue;
    progressLength = length;
    attempt.allow(stallMs, host);
  }
  const joined = Buffer.concat(chunks, length);
  return new Uint8Array(joined.buffer, joined.byteOffset, length);
}

/** The error for a request without a whole answer. It has no cause, which might quote headers. */
function networkError(what: string, host: string, error: unknown): LatticeError {
  const kind = kindOf((error as Error).cause ?? error);
  if (/CERT|UNABLE_TO_VERIFY|WRONG_VERSION_NUMBER/.test(kind)) {
    return new LatticeError(
      "failed_precondition",
      `${what}: no TLS connection to ${host} (${kind}); check the endpoint, and name a private ` +
        "certificate authority in NODE_EXTRA_CA_CERTS",
    );
  }
  const problem = `no answer from ${host} (${kind}); check the endpoint and the network`;
  return new LatticeError("unavailable", `${what}: ${problem}`);
}

/** An error's code, such as `ECONNREFUSED`, or else its name. */
function kindOf(error: unknown): string {
  const { code, name } = (error ?? {}) as { code?: unknown; name?: unknown };
  return [code, name].find(isWord) ?? "an error";
}
