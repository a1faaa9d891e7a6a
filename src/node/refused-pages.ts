/** Logs the web pages that a node refuses: a browser does not tell a page why a WebSocket failed. */
import type { Platform } from "../platform/platform.ts";
import type { HttpHeaders } from "../transport/http.ts";
import { RefusalLog } from "../runtime/links/refusal-log.ts";

const shownLengthMax = 256;

/** Returns a function that logs a web page's refused request, given its headers and the reason. */
export function refusedPagesLog({
  clock,
  logger,
}: Pick<Platform, "clock" | "logger">): (headers: HttpHeaders, reason: string) => void {
  const log = new RefusalLog(clock, logger);
  return (headers, reason) => {
    if (headers["origin"] === undefined) return;
    const origin = String(headers["origin"]).slice(0, shownLengthMax);
    const host = String(headers["host"]).slice(0, shownLengthMax);
    log.warn("refused a web page", origin, { origin, host, reason: reason.trim() });
  };
}
