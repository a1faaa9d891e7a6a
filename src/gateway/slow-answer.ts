/**
 * Shows a caller that its request is in good hands. Behind a load balancer, only the request's own
 * response can tell slow work from a stalled node, and `fetch` waits only five minutes for a sign.
 */
import { encodeBase64 } from "../codec/base64.ts";
import type { Timers } from "../platform/platform.ts";
import type { HttpAnswer } from "../transport/http.ts";
import { httpCallType, slowAnswerType } from "../wire/http-call.ts";
import { streamHeaders } from "./event-stream.ts";

const headers = { "content-type": httpCallType, "cache-control": "no-store" };
/** This is shorter than the timeouts of common proxies. */
const jsonBeatMs = 25_000;
const slowHeaders = { ...streamHeaders, "content-type": slowAnswerType };

/**
 * Answers with an encoded outcome. If that takes longer than `beatMs`, the response begins without
 * it, with a space at that interval.
 */
export async function answerWithBeats(
  timers: Timers,
  outcome: Promise<Uint8Array>,
  beatMs: number | undefined,
): Promise<HttpAnswer> {
  if (beatMs === undefined) return { status: 200, headers, body: await outcome };
  const body = await orBeats(timers, outcome, beatMs, encodeBase64);
  return {
    status: 200,
    headers: "result" in body ? headers : slowHeaders,
    body: "result" in body ? body.result : body,
  };
}

/** Answers with JSON, which spaces precede if the work is slow. A later failure then cuts the response off. */
export async function jsonWithBeats(timers: Timers, work: Promise<object>): Promise<HttpAnswer> {
  const body = await orBeats(timers, work, jsonBeatMs, JSON.stringify);
  return {
    status: 200,
    headers: { ...streamHeaders, "content-type": "application/json" },
    body: "result" in body ? JSON.stringify(body.result) : body,
  };
}

/** Resolves with the result if it comes within `beatMs`, and otherwise with spaces that end in its text. */
async function orBeats<T extends object>(
  timers: Timers,
  work: Promise<T>,
  beatMs: number,
  textOf: (result: T) => string,
): Promise<{ readonly result: T } | AsyncIterable<string>> {
  const next = (): Promise<T | undefined> =>
    new Promise((resolve, reject) => {
      const timer = timers.after(beatMs, () => resolve(undefined));
      void work.then(resolve, reject).then(() => timer.cancel());
    });
  async function* beats(): AsyncIterable<string> {
    let result: T | undefined;
    do yield " ";
    while ((result = await next()) === undefined);
    yield textOf(result);
  }
  const result = await next();
  return result ? { result } : beats();
}
