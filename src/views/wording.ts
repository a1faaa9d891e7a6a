/** Formats numbers and events as text for both the command line and the console. */
import type { Moment, UndefinedFunctionView } from "./views.ts";

/** Formats a count with its noun, such as "1 node" or "1,024 partitions". */
export function counted(count: number, noun: string): string {
  return `${count.toLocaleString("en-US")} ${noun}${count === 1 ? "" : "s"}`;
}

/**
 * Rounds for display: two decimals below 1, one below 10, otherwise none. "" if there is no figure.
 */
export function rounded(figure: number | null | undefined): number | "" {
  if (figure == null) return "";
  return figure >= 10 ? Math.round(figure) : Number(figure.toFixed(figure >= 1 ? 1 : 2));
}

const units = [
  ["d", 86_400_000],
  ["h", 3_600_000],
  ["min", 60_000],
] as const;

/** Formats a duration in the largest unit that fits at least twice, such as "90 s" or "2 min". */
export function durationText(ms: number): string {
  const [unit, unitMs] = units.find(([, length]) => ms >= 2 * length) ?? ["s", 1_000];
  return `${Math.floor(ms / unitMs)} ${unit}`;
}

/** Quotes a word for a Unix shell if necessary. Words left unquoted work in any shell. */
export function quoted(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
}

/** Matches control characters, line separators and bidirectional text controls. */
const unprintable = /[\p{Cc}\u2028-\u202E\u2066-\u2069]/gu;

/** Escapes a user's text into one line that cannot control a terminal or reorder adjacent text. */
export function printable(text: string): string {
  return text.replace(unprintable, (found) =>
    found === "\n" ? "\\n" : `\\u${found.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/** Whether a `latticework` command with these arguments takes the `--node` option. */
export function asksCluster([verb]: readonly string[]): boolean {
  return verb !== "start" && verb !== "secret";
}

export function undefinedFunctionText({ name, entities, nodes }: UndefinedFunctionView): string {
  const keys = entities === 1 ? "1 key keeps its" : `${entities} keys keep their`;
  return `function ${name} is not defined on ${nodes.join(", ")}: ${keys} state there; define the function again to use that state`;
}

export type Tone = "good" | "plain" | "warning" | "bad";

/** The tone and wording of each type of timeline event. `#` stands for a number of partitions. */
const meanings: Readonly<Record<string, readonly [Tone, string]>> = {
  "node.started": ["good", "started"],
  "node.accused": ["warning", "refuted a suspicion"],
  "node.duplicate": ["bad", "refused a second node with the same id"],
  "functions.reloaded": ["plain", "reloaded its functions"],
  "member.joined": ["good", "joined"],
  "member.suspected": ["warning", "stopped answering"],
  "member.refuted": ["good", "answered again"],
  "member.dead": ["bad", "was declared dead"],
  "member.leaving": ["plain", "started leaving"],
  "member.left": ["plain", "left"],
  "member.resting": ["warning", "started resting after repeated crashes"],
  "member.rested": ["good", "finished resting"],
  "member.forgotten": ["plain", "was forgotten"],
  "primary.began": ["plain", "became primary for #"],
  "primary.ended": ["plain", "stepped down as primary for #"],
  "degraded.began": ["bad", "started serving # without a majority"],
  "degraded.ended": ["good", "stopped serving # without a majority"],
  "fork.merged": ["good", "merged the changes it made to # without a majority"],
  "fork.conflict": ["bad", "merged a split, in which one write overrode another"],
  "fork.rebased": ["bad", "dropped unconfirmed changes that degraded calls had seen"],
  "fork.refused": ["bad", "dropped late changes to deleted keys"],
  diverged: ["bad", "replaced differing copies of #"],
  defect: ["bad", "had an internal failure"],
  "outbox.failed": ["warning", "recorded a refused send"],
  "timer.failed": ["warning", "recorded a failed timer"],
  "quarantine.began": ["bad", "quarantined a call"],
  "quarantine.ended": ["good", "ended the quarantine of a call"],
  "clock.skew": ["warning", "detected a change in clock skew"],
  "memory.full": ["bad", "ran low on memory"],
  "memory.free": ["good", "had enough memory again"],
};

/** The tone and description of a timeline event. The text is worded to follow the node's name. */
export function meaningOf({ type, count }: Moment): { readonly tone: Tone; readonly text: string } {
  const [tone, text] = meanings[type] ?? ["plain", type];
  if (text.includes("#")) return { tone, text: text.replace("#", counted(count, "partition")) };
  return { tone, text: count === 1 ? text : `${text}, ${counted(count, "time")}` };
}

/** Cuts a text that is longer than `max`, but never between the halves of a character. */
export function shortened(text: string, max: number): string {
  return text.length > max ? `${text.slice(0, max).replace(/\p{Cs}$/u, "")}…` : text;
}
