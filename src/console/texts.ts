/** Times, cells and commands as the pages write them. */
import { asksCluster, quoted } from "../views/wording.ts";
import { base } from "./requests.ts";

/** The node as clients and commands name it. */
export const nodeAddress = base.replace(/^http/, "ws").slice(0, -1);

/** `17:40:48`, after the date unless that is today; Sweden writes both so. */
export function timeText(at: number): string {
  return new Date(at)
    .toLocaleString("sv-SE")
    .replace(`${new Date().toLocaleDateString("sv-SE")} `, "");
}

export function cellText(cell: string | number): string {
  return cell === "" ? "–" : cell.toLocaleString("en-US");
}

/** @param words after `latticework` */
export function commandText(words: readonly string[]): string {
  const needsNode = asksCluster(words) && nodeAddress !== "ws://127.0.0.1:7400";
  const node = needsNode ? ["--node", nodeAddress] : [];
  return ["npx", "latticework", ...words, ...node].map(quoted).join(" ");
}
