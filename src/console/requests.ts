/** Sends requests to the node that served the page, with the visitor's credentials. */
import { clockHeader, instantText } from "../views/bucket-views.ts";

/** The base URL of the node's HTTP API. The console is served at `console` below it. */
export const base = new URL(".", location.href).href;

const tokenName = `latticework token ${base}`;

/** This tab's bearer token, or `null` if the visitor has not signed in with one. */
export const token = sessionStorage.getItem(tokenName);

/** Stores or clears the token, then reloads the page to remove the previous user's data. */
export function switchToken(next: string | null): void {
  if (next === null) sessionStorage.removeItem(tokenName);
  else sessionStorage.setItem(tokenName, next);
  location.reload();
}

export interface Problem {
  readonly code: string;
  readonly detail: string;
  readonly indeterminate?: boolean;
}

/** Thrown when a request gets an error response. */
class ProblemError extends Error {
  readonly problem: Problem;

  constructor(problem: Problem) {
    super(problem.detail);
    this.problem = problem;
  }
}

/** Converts anything that a request has thrown into a problem to display. */
export function problemOf(error: unknown): Problem {
  if (error instanceof ProblemError) return error.problem;
  return { code: "unavailable", detail: `no response from ${base}`, indeterminate: true };
}

/** Whether access was denied, in which case data loaded earlier must be hidden. */
export function isRefusal({ code }: Problem): boolean {
  return code === "unauthenticated" || code === "permission_denied";
}

/** Joins parts into a URL path, escaping each, since keys may contain any character. */
export function pathOf(...parts: readonly string[]): string {
  return parts.map(encodeURIComponent).join("/");
}

/**
 * Sends an HTTP request to the node.
 * @throws on a network error or an error status; pass the error to `problemOf`
 */
export async function request(
  path: string,
  init: RequestInit,
  accept = "application/json",
): Promise<Response> {
  const headers = {
    accept,
    [clockHeader]: instantText(Date.now()),
    ...(token === null ? {} : { authorization: `Bearer ${token}` }),
  };
  const response = await fetch(base + path, { ...init, headers, cache: "no-store" });
  if (response.ok) return response;
  // The node's listener and proxies send their errors as plain text.
  const isProblem = response.headers.get("content-type") === "application/problem+json";
  throw new ProblemError(
    isProblem
      ? ((await response.json()) as Problem)
      : { code: `HTTP ${response.status}`, detail: (await response.text()).slice(0, 300) },
  );
}

/**
 * Yields the values of a server-sent event stream. It does not use the browser's `EventSource`,
 * which cannot send a bearer token.
 */
export async function* follow(path: string, signal: AbortSignal): AsyncGenerator {
  yield* eventsOf(await request(path, { signal }, "text/event-stream"));
}

/** Yields the values of the server-sent events in a response. */
export async function* eventsOf({ body }: Response): AsyncGenerator {
  const reader = body!.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let read = await reader.read(); !read.done; read = await reader.read()) {
    const events = (rest + read.value).split("\n\n");
    rest = events.pop()!;
    for (const event of events) {
      const [kind, data] = event.split("\ndata: ");
      if (data === undefined) continue;
      if (kind === "event: problem") throw new ProblemError(JSON.parse(data) as Problem);
      yield JSON.parse(data);
    }
  }
}
