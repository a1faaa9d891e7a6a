/** The text of `latticework --help`, which fits on a screen of 24 lines and 80 columns. */
import { Help } from "commander";
import type { Verb } from "./verb.ts";

const common = ["init", "dev", "call", "watch", "start", "deploy", "status", "doctor", "failed"];
const labelWidth = 10;
const textWidth = 68;

/** Describes the common commands, and names all others. */
export function shortHelp(verbs: readonly Verb[]): string {
  const wordOf = ({ usage }: Verb): string => usage.split(" ", 1)[0]!;
  const others = verbs.filter((verb) => verb.isHidden !== true && !common.includes(wordOf(verb)));
  const groups = [...new Set(others.map(({ group }) => group))].map((group) => {
    const words = new Set(others.filter((verb) => verb.group === group).map(wordOf));
    return row(group, [...words].join(", "));
  });
  return [
    "Usage: latticework <command> [options]",
    "",
    ...common.map((word) => row(word, verbs.find((verb) => wordOf(verb) === word)!.summary)),
    "",
    "More commands:",
    ...groups,
    "",
    "latticework help            describes every command; --version names the release",
    "latticework help <command>  lists its options, with examples",
    "",
  ].join("\n");
}

function row(label: string, text: string): string {
  const lines = new Help().boxWrap(text, textWidth).split("\n");
  return lines
    .map((line, at) => `  ${(at === 0 ? label : "").padEnd(labelWidth)}${line}`)
    .join("\n");
}
