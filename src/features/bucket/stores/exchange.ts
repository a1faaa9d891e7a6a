/**
 * Makes one HTTP request, without following redirects. It has no fixed time limit, but fails when it
 * stops making progress, so a small one fails soon and a large one may take long on a slow link.
 */
import { LatticeError } from "../../../model/error.ts";
import type { Attempt } from "./attempts.ts";
import type { Answer } from "./s3-answer.ts";
import { variable } from "./variable.ts";

/** A request fails if it moves less than `pieceBytes` in this time. */
const stallMs = 10_000;
const pieceBytes = 64 * 1024;
/**
 * How much of an upload may wait in the buffers of sockets and proxies, where its progress cannot be
 * seen. Each piece that may be there adds `bufferedPieceMs` to the time limit.
 */
const bufferedPiecesMax = 64;
const bufferedPieceMs = 1_000;
export const objectBytesMax = 1024 ** 3;
/** Of an error's body, only about this much is read. */
const refusalBytesMax = 64 * 1024;

interface HttpRequest {
  readonly method: string;
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: Uint8Array | undefined;
}

/** @param secrets the parts of the request that no error may repeat */
export async function exchange(
  attempt: Attempt,
  { method, url, headers, body }: HttpRequest,
  secrets: readonly string[],
): Promise<Answer> {
  const { host } = url;
  attempt.allow(stallMs, host + proxyAdvice());
  try {
    const response = await fetch(url, {
      method,
      headers: {
        ...headers,
        // This header is not signed, because proxies rewrite it.
        "accept-encoding": "identity",
        // S3 refuses a streamed body of unknown length.
        ...(body && { "content-length": String(body.length) }),
      },
      body: body === undefined ? null : upload(attempt, body, host),
      duplex: "half",
      redirect: "manual",
      signal: attempt.signal,
    });
    const bytes = await download(attempt, response, host);
    return { method, status: response.status, headers: response.headers, bytes, secrets };
  } catch (error) {
    throw error instanceof LatticeError ? error : networkError(attempt.what, host, error);
  }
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
  const problem = `no answer from ${host} (${kind}); check the endpoint and the network${proxyAdvice()}`;
  return new LatticeError("unavailable", `${what}: ${problem}`);
}

function proxyAdvice(): string {
  return variable("HTTPS_PROXY", "https_proxy", "HTTP_PROXY", "http_proxy") === undefined
    ? ""
    : " (a proxy is used only with NODE_USE_ENV_PROXY=1)";
}

/** An error's code, such as `ECONNREFUSED`, or else its name. */
export function kindOf(error: unknown): string {
  const { code, name } = (error ?? {}) as { code?: unknown; name?: unknown };
  return [code, name].find(isWord) ?? "an error";
}

/** Whether a value is printable ASCII without spaces, and so is safe in a header or a message. */
export function isWord(value: unknown): value is string {
  return typeof value === "string" && /^[!-~]+$/.test(value);
}
