/** What an event does, in words: what happens, who is answered, and what the node then holds. */
import type { Event } from "../exploration/machine.ts";
import { committedWatermark, watermarkOf } from "./copies.ts";
import { apply } from "./events.ts";
import { ownersOf } from "./owner-sets.ts";
import { bootOf, nodeOf, type Copy, type Entry, type Term, type World } from "./world.ts";

const letters = "ABCDEFGH";

export function tell(world: World, event: Event): string {
  const what = wordsOf(world, event);
  const before = world.answers.length;
  apply(world, event);
  const answers = world.answers
    .slice(before)
    .map(
      ({ request, outcome, time }) => ` → ${request.key} ${outcome}${time > 0 ? ` ${time}` : ""}`,
    );
  return `${what}${answers.join("")}${holdings(world, event)}`;
}

function wordsOf(world: World, [type, ...rest]: Event): string {
  if (type === "receive") {
    const [partition, to, from] = rest.map(Number);
    const message = world.partitions[partition!]!.queues[from!]![to!]![0];
    const term = message !== undefined && "term" in message ? ` ${termName(message.term)}` : "";
    return `p${partition} ${letters[to!]} receives ${message?.type ?? "nothing"}${term} from ${letters[from!]}`;
  }
  if (type === "arrive") {
    const request = world.requests.find(({ key }) => key === rest[0]);
    return `${request?.key ?? ""} (end ${request?.end}) is at ${letters[request?.to ?? 0]}`;
  }
  return `${type} ${rest.join(" ")}`;
}

function termName(term: Term): string {
  return term < 0 ? "none" : `${Math.floor(term / 4_096)}${processName(term % 4_096)}`;
}

function processName(process: number): string {
  return `${letters[nodeOf(process)]}${"'".repeat(bootOf(process))}`;
}

function holdings(world: World, [type, partition, node]: Event): string {
  const copy = world.partitions[Number(partition)]?.copies[Number(node)];
  const hasPlace = type !== "call" && typeof node === "number" && copy !== undefined;
  return hasPlace ? `   [${copyInWords(copy)}]` : "";
}

function copyInWords(copy: Copy): string {
  const records = Object.entries(copy.records).map(([name, { end }]) => `${name}≤${end ?? "∞"}`);
  const words = Object.entries(copy.words).map(([, { below, end }]) => `settled<${below}≤${end}`);
  return [
    copy.role === "primary" ? "P" : "f",
    termName(copy.synced),
    ownersOf(copy).map(processName).join(""),
    `h=${watermarkOf(copy)}/${committedWatermark(copy)}`,
    copy.log
      .map((entry, at) => entryInWords(entry) + (at + 1 === copy.committed ? "|" : ""))
      .join(" "),
    `{${[...records, ...words].join(", ")}}`,
  ].join(" ");
}

function entryInWords(entry: Entry): string {
  if (entry.type === "run") return `${entry.name}#${entry.attempt}`;
  if (entry.type === "time") return `t${entry.watermark},${entry.deliveryDeadline}`;
  return entry.type;
}
