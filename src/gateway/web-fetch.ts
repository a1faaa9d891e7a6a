/** Lets an `HttpHandler` answer a `Request` of the Fetch API, as frameworks pass it on. */
import { bodyText, bodyTooLarge } from "../transport/http-body.ts";
import type { HttpHandler } from "../transport/http.ts";

/** @param target path and query of the request as `handler` knows them */
export async function answerFetch(
  handler: HttpHandler,
  request: Request,
  target: string,
): Promise<Response> {
  const { method } = request;
  const { status, headers, body } = await handler({
    ...{ method, target },
    headers: Object.fromEntries(request.headers),
    remoteAddress: "",
    readText: (bytesMax) => readText(request, bytesMax),
  });
  if (typeof body === "string" || ArrayBuffer.isView(body)) {
    const hasBody = body !== "" && method !== "HEAD";
    return new Response(hasBody ? body : null, { status, headers });
  }
  const bytes = ReadableStream.from(body).pipeThrough(new TextEncoderStream());
  return new Response(bytes, { status, headers });
}

async function readText(request: Request, bytesMax: number): Promise<string> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  if (Number(request.headers.get("content-length") ?? 0) > bytesMax) throw bodyTooLarge(bytesMax);
  for await (const chunk of (request.body ?? []) as AsyncIterable<Uint8Array>) {
    length += chunk.length;
    if (length > bytesMax) throw bodyTooLarge(bytesMax);
    chunks.push(chunk);
  }
  return bodyText(chunks);
}
