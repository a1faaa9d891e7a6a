/** Sends one request with `fetch`, and tells from what comes back whether the call may have run. */
import { decodeValue } from "../../codec/value-bytes.ts";
import { errorCodes, LatticeError, type ErrorCode } from "../../model/error.ts";
import { shortened } from "../../model/shown.ts";
import { httpCallPath, httpCallType, type HttpOutcome } from "../../wire/http-call.ts";

export interface Sender {
  readonly fetch: ((request: Request) => Response | Promise<Response>) | undefined;
  readonly headers: Headers;
}

export type Exchange =
  | { readonly type: "outcome"; readonly outcome: HttpOutcome }
  /** A node or a proxy has turned the request away. */
  | { readonly type: "refused"; readonly error: LatticeError }
  /** `misfit`: what answers at the address does not have the route. */
  | { readonly type: "not_sent" | "link_lost" | "misfit"; readonly problem: string };

/** The codes with which Node.js and Bun report that no connection was made, or its TLS handshake failed. */
const unconnected =
  /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|UND_ERR_CONNECT_TIMEOUT|ConnectionRefused|ERR_INVALID_URL|ERR_TLS_CERT_ALTNAME_INVALID|CERT_HAS_EXPIRED|\w*SELF_SIGNED_CERT\w*|UNABLE_TO_VERIFY_LEAF_SIGNATURE)$/;
/** Plain text came instead of TLS. That usually ends the handshake, but it may follow a request. */
export const noTls: Exchange = { type: "link_lost", problem: "it does not speak TLS" };
const proxyRefusals: Readonly<Record<number, ErrorCode>> = {
  401: "unauthenticated",
  403: "permission_denied",
  413: "too_large",
  429: "overloaded",
  431: "too_large",
};

/** Rejects only with what a framework throws from `fetch` to steer its rendering. */
export async function exchange(
  { fetch: ownFetch, headers }: Sender,
  node: string,
  body: Uint8Array,
  signal: AbortSignal,
): Promise<Exchange> {
  const url = `${node}/fn/${httpCallPath}`;
  const init = {
    method: "POST",
    headers,
    body: body as Uint8Array<ArrayBuffer>,
    signal,
    redirect: "manual",
    ...(privacy ??= supportedPrivacy()),
  } as const;
  try {
    return await read(await (ownFetch ? ownFetch(new Request(url, init)) : fetch(url, init)));
  } catch (error) {
    const thrown = Object(error) as Record<string, unknown>;
    if (isControlFlow(thrown)) throw error;
    const { code = "", message = "" } = (thrown["cause"] ?? thrown) as Record<string, string>;
    if (code === "ERR_SSL_WRONG_VERSION_NUMBER") return noTls;
    return { type: unconnected.test(code) ? "not_sent" : "link_lost", problem: message || code };
  }
}

let privacy: object | undefined;

/**
 * Returns the options that keep out caches, and a browser's cookies, whose user could change between
 * attempts. workerd throws for options that its compatibility date lacks; it caches no `POST`.
 */
function supportedPrivacy(): object {
  const options = { cache: "no-store", credentials: "omit" } as const;
  try {
    new Request("http://localhost", options);
    return options;
  } catch {
    return {};
  }
}

/** Whether Next.js or React has thrown this to stop prerendering a page. */
function isControlFlow(thrown: Record<string, unknown>): boolean {
  return "digest" in thrown || "$$typeof" in thrown || thrown["code"] === "NEXT_STATIC_GEN_BAILOUT";
}

async function read(response: Response): Promise<Exchange> {
  const { status, headers } = response;
  const type = headers.get("content-type") ?? "no content type";
  if (type.startsWith(httpCallType)) {
    const outcome: unknown = decodeValue(new Uint8Array(await response.arrayBuffer()));
    return { type: "outcome", outcome: outcome as HttpOutcome };
  }
  const text = await response.text();
  const ofNode = type.startsWith("application/problem+json") ? readProblem(text) : undefined;
  if (ofNode !== undefined) return ofNode;
  const problem = `status ${status} with ${type}`;
  const code = proxyRefusals[status];
  if (code !== undefined) {
    const retryAfterMs = 1_000 * Number(headers.get("retry-after")) || undefined;
    // A node's port refuses a foreign origin or host in plain text.
    const said = type.startsWith("text/plain")
      ? `status ${status}: ${shortened(text.trim(), 500)}`
      : `a proxy has answered ${problem}`;
    const why = status === 431 ? "the token and the headers are too long" : said;
    return { type: "refused", error: new LatticeError(code, why, { retryAfterMs }) };
  }
  const isMisfit = (status >= 300 && status <= 405) || status === 415;
  return { type: isMisfit ? "misfit" : "link_lost", problem };
}

/** Reads a node's problem details. Except for defects, they come before the call has begun. */
function readProblem(text: string): Exchange | undefined {
  const problem = JSON.parse(text) as LatticeError & { readonly detail: string };
  const { code, detail } = problem;
  if (!errorCodes.includes(code)) return undefined;
  if (code === "internal") return { type: "link_lost", problem: detail };
  if (code === "unavailable" || code === "cancelled") return { type: "not_sent", problem: detail };
  if (code === "not_found" && problem.function === undefined)
    return { type: "misfit", problem: "status 404" };
  return { type: "refused", error: new LatticeError(code, detail, problem) };
}
