/**
 * A sink adapter that posts CloudEvents to a URL, signed according to
 * https://www.standardwebhooks.com.
 */
import { createHmac } from "node:crypto";
import { checkOptions, hidden, invalid, isRecord } from "../../definition/checks/options.ts";
import { isoTime } from "../../platform/iso-time.ts";
import type { SinkAdapter } from "../adapter.ts";
import { isText, urlRule } from "./options.ts";

export interface WebhookOptions {
  /** The URL that messages are posted to. Redirects are not followed. */
  readonly url: string;
  /**
   * The signing secret: `whsec_` and at least 24 random bytes in base64. While you replace it, give
   * the old and the new one.
   */
  readonly secret: string | readonly string[];
  /** The `type` attribute of the posted CloudEvents. @default "latticework.message" */
  readonly type?: string | undefined;
  /** The `source` attribute of the posted CloudEvents. @default "/latticework" */
  readonly source?: string | undefined;
  /**
   * Extra HTTP headers, such as `authorization`. A `content-type` overrides the CloudEvents
   * default.
   */
  readonly headers?: Readonly<Record<string, string>> | undefined;
}

const secretForm = /^(?:whsec_)?([A-Za-z0-9+/]{32,}={0,2})$/;
const rules = {
  url: urlRule("https", "http"),
  secret: {
    default: null,
    got: hidden,
    wanted: "whsec_ and at least 24 bytes in base64, as from: openssl rand -base64 32",
    accepts: (value: unknown): value is WebhookOptions["secret"] =>
      [value].flat().length > 0 &&
      [value].flat().every((one) => isText(one) && secretForm.test(one)),
  },
  type: { wanted: "a string", accepts: isText, default: "latticework.message" },
  source: { wanted: "a string", accepts: isText, default: "/latticework" },
  headers: { wanted: "an object of strings", accepts: isRecord, got: hidden },
};
/**
 * The HTTP statuses that reject the message itself. Others, such as 401 or 404, are retried until
 * the endpoint is fixed.
 */
const finalStatuses = [400, 413, 422];

/**
 * An HTTP endpoint, as a sink's `to`. Any status from 200 to 299 counts as delivered.
 * @throws LatticeError `invalid_argument` for an invalid option
 */
export function webhook(options: WebhookOptions): SinkAdapter {
  const { url, secret, type, source } = checkOptions("webhook", options, rules, "{ url, secret }");
  const { host, username, password } = new URL(url);
  if (username + password !== "") {
    throw invalid("webhook", "url cannot hold a password: put it in headers.authorization");
  }
  const keys = [secret].flat().map((one) => Buffer.from(secretForm.exec(one)![1]!, "base64"));
  const commonHeaders = headersOf(options);
  return {
    async publish({ id, key, at, json }, signal) {
      const attributes = { specversion: "1.0", id, source, type, subject: key, time: isoTime(at) };
      const head = JSON.stringify({ ...attributes, datacontenttype: "application/json" });
      const body = `${head.slice(0, -1)},"data":${json}}`;
      const timestamp = String(Math.floor(Date.now() / 1_000));
      // Dots separate the parts that are signed, so the id must have none.
      const signedId = id.replaceAll(".", "%2E");
      const sign = (bytes: Buffer): string =>
        `v1,${createHmac("sha256", bytes).update(`${signedId}.${timestamp}.${body}`).digest("base64")}`;
      const headers = {
        ...commonHeaders,
        "webhook-id": signedId,
        "webhook-timestamp": timestamp,
        "webhook-signature": keys.map(sign).join(" "),
      };
      const response = await fetch(url, {
        method: "POST",
        redirect: "manual",
        headers,
        body,
        signal,
      });
      await response.body?.cancel();
      if (response.ok) return undefined;
      const problem = `${host} answered with status ${response.status}`;
      if (finalStatuses.includes(response.status)) return { rejected: problem };
      throw Object.assign(new Error(problem), { retryAfterMs: retryAfterMsOf(response) });
    },
  };
}

function headersOf({ headers }: WebhookOptions): Record<string, string> {
  try {
    const inLowerCase = Object.fromEntries(new Headers(headers));
    return { "content-type": "application/cloudevents+json", ...inLowerCase };
  } catch {
    // The original error quotes the value, which may be a password.
    throw invalid("webhook", "headers has a name or value that HTTP does not allow");
  }
}

/**
 * Returns the delay that a response asks for: `Infinity` for status 410, which means stop.
 * `Retry-After` is in seconds, or a date on the receiver's clock.
 */
function retryAfterMsOf({ status, headers }: Response): number {
  if (status === 410) return Infinity;
  const value = headers.get("retry-after") ?? "0";
  if (Number.isFinite(Number(value))) return Number(value) * 1_000;
  const now = Date.parse(headers.get("date") ?? "") || Date.now();
  return Date.parse(value) - now || 0;
}
