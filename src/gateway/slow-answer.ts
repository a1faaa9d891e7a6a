/**
 * Shows a caller of `latticework/http` that its call is in good hands. Behind a load balancer, only
 * the call's own response can tell a slow handler from a stalled node.
 */
import { encodeBase64 } from "../codec/base64.ts";
import type { Timers } from "../platform/platform.ts";
import type { HttpAnswer } from "../transport/http.ts";
import { httpCallType, slowAnswerType } from "../wire/http-call.ts";
import { streamHeaders } from "./event-stream.ts";

const headers = { "content-type": httpCallType, "cache-control": "no-store" };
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
  const next = (): Promise<Uint8Array | undefined> =>
    new Promise((resolve, reject) => {
      const timer = timers.after(beatMs, () => resolve(undefined));
      void outcome.then(resolve, reject).then(() => timer.cancel());
    });
  async function* beats(): AsyncIterable<string> {
    let bytes: Uint8Array | undefined;
    do yield " ";
    while ((bytes = await next()) === undefined);
    yield encodeBase64(bytes);
  }
  const body = await next();
  return body
    ? { status: 200, headers, body }
    : { status: 200, headers: slowHeaders, body: beats() };
}
