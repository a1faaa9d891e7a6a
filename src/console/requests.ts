/** Requests to the node that served the page, as whoever has signed in. */

/** Where the node's paths begin: the page is at `console` below it. */
export const base = new URL(".", location.href).href;

const tokenName = `latticework token ${base}`;

/** Kept for this tab alone; `null` where cookies say who asks, or nobody has to. */
export const token = sessionStorage.getItem(tokenName);

/** Begins anew, so that nothing stays on the page that the one before could see. */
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

/** The node has answered, with a problem. */
class ProblemError extends Error {
  readonly problem: Problem;

  constructor(problem: Problem) {
    super(problem.detail);
    this.problem = problem;
  }
}

/** Of anything that a request has thrown. */
export function problemOf(error: unknown): Problem {
  if (error instanceof ProblemError) return error.problem;
  return { code: "unavailable", detail: `no response from ${base}`, indeterminate: true };
}

/** Whether what was shown before must go. */
export function isRefusal({ code }: Problem): boolean {
  return code === "unauthenticated" || code === "permission_denied";
}

/** Keys may have any character. */
export function pathOf(...parts: readonly string[]): string {
  return parts.map(encodeURIComponent).join("/");
}

/** @throws what `problemOf` explains */
export async function request(
  path: string,
  init: RequestInit,
  accept = "application/json",
): Promise<Response> {
  const headers = { accept, ...(token === null ? {} : { authorization: `Bearer ${token}` }) };
  const response = await fetch(base + path, { ...init, headers, cache: "no-store" });
  if (response.ok) return response;
  // The port refuses in plain text, and so do proxies.
  const isProblem = response.headers.get("content-type") === "application/problem+json";
  throw new ProblemError(
    isProblem
      ? ((await response.json()) as Problem)
      : { code: `HTTP ${response.status}`, detail: (await response.text()).slice(0, 300) },
  );
}

/** The values of an event stream. No `EventSource`, which cannot send a token. */
export async function* follow(path: string, signal: AbortSignal): AsyncGenerator {
  const { body } = await request(path, { signal }, "text/event-stream");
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
