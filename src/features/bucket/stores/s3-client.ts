/**
 * Signs and sends the requests to one bucket. It learns from the store's answers how to address the
 * bucket and when to slow down, so every node adapts by itself.
 *
 * A request is repeated only if the store has said that it did not act on it. `aws4fetch` only signs:
 * its own `fetch` repeats any failure, and a conditional write is then refused on account of itself.
 */
import { AwsV4Signer } from "aws4fetch";
import { isoTime, parseHttpDate } from "../../../platform/iso-time.ts";
import { pause } from "../../../platform/pause.ts";
import type { Platform } from "../../../platform/platform.ts";
import type { Attempt } from "./attempts.ts";
import type { Credentials } from "./credentials.ts";
import { exchange } from "./exchange.ts";
import { isRejectedKey, isThrottled, wantsVirtualHost, type Answer } from "./s3-answer.ts";

const sendsMax = 3;
/** R2 and Google Cloud Storage allow one write a second to an object. */
const writeGapMs = 1_050;
/** A longer Retry-After is cut to this, or the head would fall silent and invite a takeover. */
const retryAfterMsMax = 15_000;

export interface S3Bucket {
  /** The bucket's HTTP address, without a trailing slash. */
  readonly base: string;
  /** The address to change to if the store demands the bucket's name in the host name. */
  readonly virtualBase: string;
  readonly region: string;
  readonly credentials: Credentials;
}

interface S3Request {
  readonly method: "GET" | "PUT" | "DELETE";
  /** What follows the bucket's address and a slash: a whole key, or a query. */
  readonly target: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
}

export class S3Client {
  readonly #bucket: S3Bucket;
  readonly #platform: Pick<Platform, "clock" | "timers">;
  #base: string;
  /** The store has asked for no requests before this time, on the monotonic clock. */
  #resumeAt = -Infinity;

  constructor(bucket: S3Bucket, platform: Pick<Platform, "clock" | "timers">) {
    this.#bucket = bucket;
    this.#platform = platform;
    this.#base = bucket.base;
  }

  async send(attempt: Attempt, request: S3Request): Promise<Answer> {
    const { clock, timers } = this.#platform;
    const { credentials, virtualBase } = this.#bucket;
    let gapMs = 0;
    for (let count = 1; ; count++) {
      const waitMs = Math.max(gapMs, this.#resumeAt - clock.now());
      if (waitMs > 0) {
        attempt.allow(2 * retryAfterMsMax, "the store's rate limit");
        await pause(timers, waitMs, attempt.signal);
      }
      attempt.signal.throwIfAborted();
      const base = this.#base;
      const answer = await this.#sendOnce(attempt, base, request);
      this.#resumeAt = Math.max(
        this.#resumeAt,
        clock.now() + retryAfterMs(answer, clock.wallNow()),
      );
      if (count === sendsMax) return answer;
      if (isThrottled(answer)) gapMs = writeGapMs;
      else if (wantsVirtualHost(answer) && base !== virtualBase) this.#base = virtualBase;
      else if (isRejectedKey(answer) && credentials.forget !== undefined) credentials.forget();
      else return answer;
    }
  }

  async #sendOnce(attempt: Attempt, base: string, request: S3Request): Promise<Answer> {
    const { method, body } = request;
    const key = await this.#bucket.credentials.get(attempt);
    const signed = await new AwsV4Signer({
      ...key,
      method,
      url: `${base}/${request.target}`,
      // The signature covers the body by way of its checksum.
      headers: { ...request.headers, "x-amz-content-sha256": "UNSIGNED-PAYLOAD" },
      service: "s3",
      region: this.#bucket.region,
      datetime: isoTime(this.#platform.clock.wallNow()).replace(/[:-]|\.\d+/g, ""),
    }).sign();
    const headers = Object.fromEntries(signed.headers);
    const signature = headers["authorization"]!.split("=").at(-1)!;
    const secrets = [...Object.values({ ...key }), signature];
    return exchange(attempt, { method, url: signed.url, headers, body }, secrets);
  }
}

/** How long a refusal asks to wait. Retry-After holds seconds, or a date on the store's clock. */
function retryAfterMs({ status, headers }: Answer, wallNow: number): number {
  const value = headers.get("retry-after");
  if (status < 400 || value === null) return 0;
  const askedMs = /^\d+(\.\d+)?$/.test(value)
    ? Number(value) * 1_000
    : (parseHttpDate(value) ?? 0) - (parseHttpDate(headers.get("date") ?? "") ?? wallNow);
  return Math.min(askedMs, retryAfterMsMax);
}
