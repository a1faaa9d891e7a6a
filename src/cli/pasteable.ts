/** Commands that people can paste into the shell from which they ran this one. */
import path from "node:path";
import { quoted } from "../views/wording.ts";

/** The whole command of `latticework` with these words. */
export function pasteable(words: readonly string[]): string {
  return [...ownName(), ...words.map(quoted)].join(" ");
}

/** By `npx`, unless the shell finds the command by its name. */
function ownName(): readonly string[] {
  const { PATH: folders = "", npm_command: underNpm } = process.env;
  const isFound = folders.split(path.delimiter).includes(path.dirname(process.argv[1] ?? ""));
  return isFound && underNpm === undefined ? ["latticework"] : ["npx", "latticework"];
}
