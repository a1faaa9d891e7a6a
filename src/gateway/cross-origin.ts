/**
 * Adds CORS headers, so that pages of other origins can read responses. Only requests from allowed
 * origins get here. Cookies are permitted, since those origins can already send them over a
 * WebSocket.
 */
import type { HttpAnswer, HttpHandler, HttpRequest } from "../transport/http.ts";
import { degradedHeader } from "./json.ts";

/** How many seconds a browser may cache the answer to a CORS preflight. */
const maxAgeS = "7200";

export function answeringPages(answer: HttpHandler): HttpHandler {
  return (request) => {
    const { origin } = request.headers;
    return typeof origin === "string" ? answerPage(answer, request, origin) : answer(request);
  };
}

async function answerPage(
  answer: HttpHandler,
  request: HttpRequest,
  origin: string,
): Promise<HttpAnswer> {
  const allowed = {
    "access-control-allow-origin": origin,
    "access-control-allow-credentials": "true",
    vary: "origin",
  };
  if (isPreflight(request)) {
    const asked = request.headers["access-control-request-headers"];
    const headers = {
      ...allowed,
      "access-control-allow-methods": "GET, POST",
      ...(typeof asked === "string" ? { "access-control-allow-headers": asked } : {}),
      "access-control-max-age": maxAgeS,
    };
    return { status: 204, headers, body: "" };
  }
  const { status, headers, body } = await answer(request);
  const exposed = {
    "access-control-expose-headers": `retry-after, ${degradedHeader}`,
  };
  return { status, headers: Object.assign({}, headers, allowed, exposed), body };
}

/** Whether the request is a CORS preflight. */
function isPreflight({ method, headers }: HttpRequest): boolean {
  return method === "OPTIONS" && headers["access-control-request-method"] !== undefined;
}
