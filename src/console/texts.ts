/** Formats times, table cells and commands for the console's pages. */
import { asksCluster, durationText, quoted } from "../views/wording.ts";
import { base } from "./requests.ts";

/** The node's WebSocket URL, as passed to clients and commands. */
export const nodeAddress = base.replace(/^http/, "ws").slice(0, -1);

/**
 * Formats a local time as `17:40:48`, preceded by the date unless it is today. The Swedish locale
 * is used for its ISO-like format.
 */
export function timeText(at: number): string {
  return new Date(at)
    .toLocaleString("sv-SE")
    .replace(`${new Date().toLocaleDateString("sv-SE")} `, "");
}

/** Formats a duration that may be as short as a millisecond. */
export function elapsedText(ms: number): string {
  if (ms < 1_000) return `${Math.max(0, Math.round(ms))} ms`;
  // A sleep is recorded a moment after it begins, which must not turn 7 days into 6.
  return ms < 60_000 ? `${(ms / 1_000).toPrecision(3)} s` : durationText(ms * 1.001);
}

export function cellText(cell: string | number): string {
  return cell === "" ? "–" : cell.toLocaleString("en-US");
}

/** Formats a shell command for this cluster. `words` are the arguments after `latticework`. */
export function commandText(words: readonly string[]): string {
  const needsNode = asksCluster(words) && nodeAddress !== "ws://127.0.0.1:7400";
  const node = needsNode ? ["--node", nodeAddress] : [];
  return ["npx", "latticework", ...words, ...node].map(quoted).join(" ");
}

/** The time of a bucket's instant, as the first whole second that finds it. */
export function secondOf(at: number): string {
  return timeText(Math.ceil(at / 1_000) * 1_000);
}
