/** Tells from what `fetch` returns or throws whether a call may have run, and whether to try again. */
import { decodeBase64 } from "../../codec/base64.ts";
import { concatBytes } from "../../codec/concat-bytes.ts";
import { decodeValue } from "../../codec/value-bytes.ts";
import { errorCodes, LatticeError, type ErrorCode } from "../../model/error.ts";
import { shortened } from "../../model/shown.ts";
import { httpCallType, slowAnswerType, type HttpOutcome } from "../../wire/http-call.ts";
import { isUnsent, type FetchFailure } from "./unsent.ts";

export type Exchange =
  | { readonly type: "outcome"; readonly outcome: HttpOutcome }
  /** A node or a proxy has turned the request away. */
  | { readonly type: "refused"; readonly error: LatticeError; readonly isByProxy?: boolean }
  | Unanswered;

export type Unanswered =
  /** The call did not run, and never will at this address. */
  | { readonly type: "misfit"; readonly problem: string; readonly advice: string }
  | {
      /** After `link_lost`, the call may have run. */
      readonly type: "not_sent" | "link_lost";
      readonly problem: string;
      /** How long the address has asked to be left alone. */
      readonly retryAfterMs?: number | undefined;
      /** Whether a proxy has said that it got no answer from a node, other than by a timeout. */
      readonly isOutage?: boolean;
    };

/** Is called for each part of a node's answer: a sign of life, or a part of the outcome. */
export type Heard = (isOutcome: boolean) => void;

const space = 0x20;
const proxyRefusals: Readonly<Record<number, ErrorCode>> = {
  401: "unauthenticated",
  403: "permission_denied",
  407: "unauthenticated",
  413: "too_large",
  429: "overloaded",
  431: "too_large",
  451: "permission_denied",
  511: "unauthenticated",
};
/** The request was not passed on, and may be repeated (RFC 9110 and 8470). */
const repeatable = [408, 421, 425];
/** The proxy has stopped waiting for a node. 499 and 524 are the words of some proxies for 504. */
const timeouts = [499, 504, 524];
/** The errors of a server that say that it cannot serve such a request at all. */
const unsupported = [501, 505, 506, 508, 510];
/** What a node answers if it is older than the route. */
const routeless = [404, 405];

/** @param isAnswered whether the response had begun, which shows that the request has arrived */
export function readFailure(error: unknown, isAnswered: boolean): Exchange {
  const thrown = Object(error) as Record<string, unknown>;
  const cause = Object(thrown["cause"] ?? thrown) as FetchFailure;
  const { code = "", message = "" } = cause;
  // Plain text came instead of TLS. That usually ends the handshake, but it may follow a request.
  if (code === "ERR_SSL_WRONG_VERSION_NUMBER")
    return { type: "link_lost", problem: "it does not speak TLS", isOutage: true };
  return {
    type: !isAnswered && isUnsent(cause) ? "not_sent" : "link_lost",
    problem: message || code,
  };
}

export async function readResponse(response: Response, heard: Heard): Promise<Exchange> {
  const { status, headers } = response;
  const type = headers.get("content-type") ?? "no content type";
  const isSlow = type.startsWith(slowAnswerType);
  if (isSlow || type.startsWith(httpCallType)) {
    heard(!isSlow);
    const body = await bodyOf(response, (part) => heard(!isSlow || part.at(-1) !== space));
    const bytes = isSlow ? decodeBase64(new TextDecoder().decode(body).trim()) : body;
    return { type: "outcome", outcome: decodeValue(bytes!) as unknown as HttpOutcome };
  }
  // The status says enough, even if the page breaks off.
  const text = await response.text().catch(() => "");
  const isProblem = type.startsWith("application/problem+json");
  return (isProblem ? readProblem(status, text) : undefined) ?? readStatus(response, type, text);
}

async function bodyOf(response: Response, onPart: (part: Uint8Array) => void): Promise<Uint8Array> {
  const reader = (response.body as ReadableStream<Uint8Array> | null)?.getReader();
  // Not every `fetch` has streams.
  if (reader === undefined) return new Uint8Array(await response.arrayBuffer());
  const parts: Uint8Array[] = [];
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    parts.push(part.value);
    onPart(part.value);
  }
  return concatBytes(parts);
}

/** Reads a node's problem details. Except for defects, they come before the call has begun. */
function readProblem(status: number, text: string): Exchange | undefined {
  let problem: LatticeError & { readonly detail: string };
  try {
    problem = Object(JSON.parse(text)) as typeof problem;
  } catch {
    return undefined;
  }
  const { code, detail } = problem;
  if (!errorCodes.includes(code)) return undefined;
  if (code === "internal") return { type: "link_lost", problem: detail };
  if (code === "unavailable" || code === "cancelled") return { type: "not_sent", problem: detail };
  if (routeless.includes(status) && problem.function === undefined) return undefined;
  return { type: "refused", error: new LatticeError(code, detail, problem) };
}

/** Reads an answer that is not a node's answer to the call. */
function readStatus({ status, headers }: Response, type: string, text: string): Exchange {
  const problem = `status ${status} with ${type}`;
  const retryAfterMs = retryAfterMsOf(headers);
  const code = proxyRefusals[status];
  if (code !== undefined) {
    // A node's port refuses a foreign origin or host in plain text.
    const said = type.startsWith("text/plain")
      ? `status ${status}: ${shortened(text.trim(), 500)}`
      : `a proxy has answered ${problem}`;
    const why = status === 431 ? "the token and the headers are too long" : said;
    const advice = headers.has("www-authenticate")
      ? "; check the user and password in the address"
      : "";
    const error = new LatticeError(code, why + advice, { retryAfterMs });
    return { type: "refused", error, isByProxy: true };
  }
  if (repeatable.includes(status)) return { type: "not_sent", problem, retryAfterMs };
  if (timeouts.includes(status)) return { type: "link_lost", problem, retryAfterMs };
  // A proxy may show an error page with any of these, also after it has passed the request on.
  if (status < 300 || (status >= 500 && !unsupported.includes(status)))
    return { type: "link_lost", problem, retryAfterMs, isOutage: true };
  const advice = routeless.includes(status)
    ? "check the addresses, and upgrade nodes that are older than this client"
    : "check the addresses and the proxy";
  return { type: "misfit", problem, advice };
}

/** Reads `Retry-After`, which is a number of seconds or a date (RFC 9110, 10.2.3). */
function retryAfterMsOf(headers: Headers): number | undefined {
  const text = headers.get("retry-after") ?? "";
  if (/^\d+(\.\d+)?$/.test(text)) return 1_000 * Number(text) || undefined;
  // The sender's own clock is the one that its date refers to.
  const delayMs = timeOf(text) - (timeOf(headers.get("date") ?? "") || Date.now());
  return delayMs > 0 ? delayMs : undefined;
}

/** Reads the three forms of an HTTP date, which all mean GMT (RFC 9110, 5.6.7). Else returns `NaN`. */
function timeOf(text: string): number {
  if (!/^[A-Z][a-z]+,? .* \d\d:\d\d:\d\d /.test(text)) return NaN;
  return Date.parse(`${text.replace(/-(\w+)-(\d\d) /, " $1 20$2 ").replace(" GMT", "")} GMT`);
}
