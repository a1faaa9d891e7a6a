/** Formats times, table cells and commands for the console's pages. */
import { asksCluster, quoted } from "../views/wording.ts";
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

export function cellText(cell: string | number): string {
  return cell === "" ? "–" : cell.toLocaleString("en-US");
}

/** Formats a shell command for this cluster. `words` are the arguments after `latticework`. */
export function commandText(words: readonly string[]): string {
  const needsNode = asksCluster(words) && nodeAddress !== "ws://127.0.0.1:7400";
  const node = needsNode ? ["--node", nodeAddress] : [];
  return ["npx", "latticework", ...words, ...node].map(quoted).join(" ");
}
