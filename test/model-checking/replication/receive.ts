/** What a process does with a message: rules 1–3 for those who follow, and the rest by name. */
import { append, install } from "./copies.ts";
import { flush } from "./forks.ts";
import { tell, type Place } from "./messages.ts";
import { committedLength, copyAt, majority, ownersOf, previousSets, selfOf } from "./owner-sets.ts";
import {
  advance,
  dropMerged,
  learnCommitted,
  merge,
  sendSnapshot,
  standingOf,
  stepDown,
} from "./stream.ts";
import { beginTakeover, goOn, hear, knowsNothing, onPrepare } from "./takeover.ts";
import type { Message } from "./world.ts";

export function receive(place: Place, message: Message): void {
  if (message.to !== selfOf(place)) return;
  const copy = copyAt(place);
  if ("term" in message) copy.highest = Math.max(copy.highest, message.term);
  switch (message.type) {
    case "snapshot":
    case "delta":
      follow(place, message);
      return;
    case "prepare":
      onPrepare(place, message);
      return;
    case "promise":
      if (copy.election?.term !== message.term) return;
      copy.election.promises[message.from] = message.image;
      goOn(place);
      return;
    case "refuse":
      if (copy.election !== null) copy.election.wasRefused = true;
      hear(place, message.standing);
      return;
    case "hello":
      meet(place, message);
      return;
    case "stale":
      meet(place, message);
      knowsNothing(place, message.from);
      return;
    case "handover":
      if (message.term === copy.promised && copy.synced === message.term) {
        if (copy.role === "follower") beginTakeover(place, true);
      }
      return;
    case "merged":
      dropMerged(copy, message.commits);
      return;
    default:
      if (copy.role === "primary") lead(place, message);
  }
}

/** What only a primary minds. */
function lead(place: Place, message: Message): void {
  const copy = copyAt(place);
  if (message.type === "forked") merge(place, message.entries, message.from);
  if (!("term" in message) || message.term !== copy.promised) return;
  if (message.type === "need") sendSnapshot(place, message.from);
  if (message.type !== "ack") return;
  copy.acked[message.from] = Math.max(copy.acked[message.from] ?? -1, message.length);
  if (copy.isDegraded && committedLength(place) >= 0) {
    copy.isDegraded = false;
    if (place.world.rules.servesBeforeMerge !== true) flush(place);
  }
  advance(place);
}

function meet(place: Place, message: Extract<Message, { type: "hello" | "stale" }>): void {
  const copy = copyAt(place);
  copy.highest = Math.max(copy.highest, message.promised);
  hear(place, message.standing);
  if (message.promised > copy.promised) {
    if (copy.role === "primary") {
      stepDown(place);
      copy.promised = message.promised;
    } else if (message.type === "stale") copy.election = null;
  }
  if (message.type !== "hello" || copy.role !== "primary") return;
  if (ownersOf(copy).includes(message.from)) sendSnapshot(place, message.from);
}

function follow(place: Place, message: Extract<Message, { type: "snapshot" | "delta" }>): void {
  const { world } = place;
  const copy = copyAt(place);
  const { term, from } = message;
  if (term < copy.promised) {
    tell(place, from, { type: "stale", promised: copy.promised, standing: standingOf(place) });
    return;
  }
  if (term > copy.promised) {
    stepDown(place);
    copy.promised = term;
  }
  copy.primary = from;
  copy.election = null;
  if (message.type === "snapshot") {
    const isOld = copy.synced === term && message.image.log.length < copy.log.length;
    if (!isOld && !install(copy, message.image)) world.fault ??= "P7 a committed commit is gone";
    copy.synced = term;
  } else {
    if (copy.synced !== term || message.length > copy.log.length + 1) {
      tell(place, from, { type: "need", term });
      return;
    }
    if (message.length === copy.log.length + 1) append(copy, message.entry, world.rules);
    learnCommitted(copy, message.committed);
  }
  if (isPair(place, from)) learnCommitted(copy, copy.log.length);
  copy.isDegraded = false;
  tell(place, from, { type: "ack", term, length: copy.log.length });
  if (message.type === "snapshot") flush(place);
}

/** Whether what this process and the primary hold is held by a majority. */
function isPair(place: Place, primary: number): boolean {
  const copy = copyAt(place);
  const self = selfOf(place);
  return [ownersOf(copy), ...previousSets(copy, place.world.rules)].every(
    (owners) => majority(owners) <= 2 && owners.includes(self) && owners.includes(primary),
  );
}
