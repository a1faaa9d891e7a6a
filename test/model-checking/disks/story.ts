/** What an event does, in words: what happens, who is answered, and what the node then holds. */
import type { Event } from "../exploration/machine.ts";
import { apply } from "./events.ts";
import { allSets } from "./owner-sets.ts";
import {
  bootOf,
  eraOf,
  leaderOf,
  nodeOf,
  numberOf,
  type Copy,
  type Node,
  type Owners,
  type ProcessId,
  type Term,
  type World,
} from "./world.ts";

const letters = "ABCDEFGH";
const withoutNode = new Set(["call", "answer", "lose", "setTable", "losePower", "loseOwners"]);

export function tell(world: World, event: Event): string {
  const what = wordsOf(world, event);
  const [type, first] = event;
  const request = world.requests.find(({ key }) => key === first);
  const before = world.answers.length;
  apply(world, event);
  const answers = world.answers.slice(before).map(({ request: { key, call }, outcome }) => {
    const isDurable = world.calls[call]!.isDurable && outcome === "ok";
    return ` → ${key} ${outcome}${isDurable ? ", durable" : ""}`;
  });
  const at = type === "arrive" ? request?.to : withoutNode.has(type) ? undefined : Number(first);
  const holds = at === undefined ? "" : `   [${nodeInWords(world.nodes[at]!)}]`;
  return `${what}${answers.join("")}${holds}`;
}

function wordsOf(world: World, [type, a, b]: Event): string {
  if (type === "receive") {
    const message = world.queues[Number(b)]![Number(a)]![0];
    if (message === undefined) return `${letters[Number(a)]} receives nothing`;
    const { from, to, term } = message;
    return `${processName(to)} receives ${message.type} ${termName(term)} from ${processName(from)}`;
  }
  if (withoutNode.has(type) || type === "arrive") return [type, a, b].join(" ").trimEnd();
  const isOther = ["cut", "link", "forget", "survey"].includes(type);
  const second = isOther ? letters[Number(b)] : (b ?? "");
  return `${type} ${letters[Number(a)]} ${second}`.trimEnd();
}

function termName(term: Term): string {
  return term <= 0 ? "none" : `${eraOf(term)}/${numberOf(term)}${processName(leaderOf(term))}`;
}

function processName(process: ProcessId): string {
  return `${letters[nodeOf(process)]}${bootOf(process) || ""}`;
}

function nodeInWords({ id, isUp, role, election, copy, disk }: Node): string {
  const stands = election === null ? "" : `?${termName(election.term)}`;
  const state = role === "primary" ? "*" : stands;
  const memory = isUp ? `${state} ${copyInWords(copy)}` : " is down";
  return `${processName(id)}${memory}, disk ${copyInWords(disk)}`;
}

function copyInWords({ stream, position, owners, commits }: Copy): string {
  if (stream < 0) return "empty";
  const calls = Object.values(commits).map((call) => `k${call}`);
  return `${termName(stream)}.${position} ${ownersInWords(owners)} {${calls.join(" ")}}`;
}

/** Replaced owner sets that still have a say come behind the newest. */
function ownersInWords(owners: Owners): string {
  return allSets(owners)
    .map((set) => set.map(processName).join(""))
    .join("<");
}
