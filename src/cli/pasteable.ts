/** Formats suggested `latticework` commands so that users can paste them into their shell. */
import path from "node:path";
import { quoted } from "../views/wording.ts";

/** Returns a shell-quoted `latticework` command line with these arguments. */
export function pasteable(words: readonly string[]): string {
  return [...ownName(), ...words.map(quoted)].join(" ");
}

/**
 * The words that invoke this program: `latticework` if the shell can find it, otherwise `npx
 * latticework`.
 */
function ownName(): readonly string[] {
  const { PATH: folders = "", npm_command: underNpm } = process.env;
  const isFound = folders.split(path.delimiter).includes(path.dirname(process.argv[1] ?? ""));
  return isFound && underNpm === undefined ? ["latticework"] : ["npx", "latticework"];
}
