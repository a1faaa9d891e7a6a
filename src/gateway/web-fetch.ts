/**
 * Adapts an `HttpHandler` to the Fetch API's `Request` and `Response`, which web frameworks use.
 */
import { LatticeError } from "../model/error.ts";
import { bodyTooLarge, joined } from "../transport/http-body.ts";
import type { HttpHandler, HttpHeaders } from "../transport/http.ts";
import { foreignPageText, isTrustedPage, type AllowedOrigins } from "../transport/origins.ts";
import { answeringPages } from "./cross-origin.ts";

/**
 * Wraps a handler with origin checks. Trusted origins get CORS headers. A request from any other
 * origin is refused if it carries cookies. Otherwise it is answered without CORS headers, so the
 * application may add its own.
 */
export function guardingCookies(
  answer: HttpHandler,
  allowed: AllowedOrigins,
  onRefused: (headers: HttpHeaders, text: string) => void,
): HttpHandler {
  const answerPage = answeringPages(answer);
  return async (request) => {
    const { headers } = request;
    if (headers["origin"] === undefined) return answer(request);
    if (isTrustedPage(headers, allowed)) return answerPage(request);
    if (headers["cookie"] === undefined) return answer(request);
    onRefused(headers, foreignPageText);
    return { status: 403, headers: { "content-type": "text/plain" }, body: foreignPageText };
  };
}

/**
 * Answers a Fetch API request with an `HttpHandler`.
 * @param path the request's path without the application's mount prefix
 */
export async function answerFetch(
  handler: HttpHandler,
  request: Request,
  path: string,
): Promise<Response> {
  const { method } = request;
  const { host, pathname, search } = new URL(request.url);
  const { status, headers, body } = await handler({
    method,
    target: path + search,
    originalTarget: pathname + search,
    headers: { host, ...Object.fromEntries(request.headers) },
    remoteAddress: "",
    readBody: (bytesMax, onChunk) => readBody(request, bytesMax, onChunk),
  });
  if (typeof body === "string" || ArrayBuffer.isView(body)) {
    const hasBody = body !== "" && method !== "HEAD";
    return new Response(hasBody ? body : null, { status, headers });
  }
  if (method === "HEAD") {
    void body[Symbol.asyncIterator]().return?.();
    return new Response(null, { status, headers });
  }
  const bytes = ReadableStream.from(body).pipeThrough(new TextEncoderStream());
  return new Response(bytes, { status, headers });
}

async function readBody(
  request: Request,
  bytesMax: number,
  onChunk?: (byteCount: number) => void,
): Promise<Uint8Array> {
  if (request.bodyUsed) {
    const advice = "pass node.fetch the request before anything reads it, or a clone";
    throw new LatticeError("internal", `the application has read the body already: ${advice}`);
  }
  const chunks: Uint8Array[] = [];
  let length = 0;
  if (Number(request.headers.get("content-length") ?? 0) > bytesMax) throw bodyTooLarge(bytesMax);
  for await (const chunk of (request.body ?? []) as AsyncIterable<Uint8Array>) {
    length += chunk.length;
    if (length > bytesMax) throw bodyTooLarge(bytesMax);
    onChunk?.(chunk.length);
    chunks.push(chunk);
  }
  return joined(chunks);
}
