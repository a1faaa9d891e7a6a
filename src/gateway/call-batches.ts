/**
 * Answers the calls that arrive in one poll of the event loop together, after that poll. Reading all,
 * running all and writing all takes less processor time than alternating between the three. The
 * first call of a poll does not wait, so nothing changes on a quiet node.
 */
import type { Timers } from "../platform/platform.ts";
import type { HttpHandler } from "../transport/http.ts";

export function batchingCalls(answer: HttpHandler, timers: Pick<Timers, "afterPoll">): HttpHandler {
  let polled: Promise<void> | undefined;
  return (request) => {
    if (!request.target.startsWith("/fn/")) return answer(request);
    if (polled !== undefined) return polled.then(() => answer(request));
    polled = new Promise((resolve) => {
      timers.afterPoll(() => {
        polled = undefined;
        resolve();
      });
    });
    return answer(request);
  };
}
