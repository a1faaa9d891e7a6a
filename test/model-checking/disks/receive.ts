/** What a process does with a message. */
import { append, syncedPosition } from "./log.ts";
import { tell } from "./messages.ts";
import { meetEpoch } from "./refounding.ts";
import {
  acknowledge,
  advance,
  audienceOf,
  forgetOwners,
  sendSnapshot,
  stepDown,
} from "./stream.ts";
import { learnOwners, onPrepare, onPromise } from "./takeover.ts";
import { nodeOf, type Message, type Node, type World } from "./world.ts";

export function receive(world: World, node: Node, message: Message): void {
  const { from, to, term } = message;
  const source = nodeOf(from);
  node.known[source] = Math.max(node.known[source]!, from);
  if (to !== node.id || from < node.known[source]) return;
  meetEpoch(world, node, term);
  node.highest = Math.max(node.highest, term);
  switch (message.type) {
    case "snapshot":
    case "delta":
      follow(world, node, message);
      return;
    case "prepare":
      onPrepare(world, node, message);
      return;
    case "promise":
      onPromise(world, node, message);
      return;
    case "stale":
      if (term > node.promised) node.election = null;
      yieldTo(world, node, message);
      return;
    case "sets-dropped":
      if (node.copy.stream === term) {
        forgetOwners(world, node, message.committed, message.synced);
      }
      return;
    case "ask":
      if (node.copy.stream !== term || node.promised !== term) return;
      expectReport(node, message.position);
      if (node.askedFor < 0) acknowledge(world, node, from);
      return;
    case "hello":
      if (!message.isFull) node.writers[from] = true;
      yieldTo(world, node, message);
      if (node.role !== "primary") {
        learnOwners(world, node, message.copy);
        return;
      }
      if (audienceOf(node).includes(from)) sendSnapshot(world, node, from);
      else advance(world, node);
      return;
    case "need":
      if (isLeading(node, message)) sendSnapshot(world, node, from);
      return;
    case "ack":
      if (isLeading(node, message)) onAck(world, node, message);
  }
}

function isLeading({ role, promised }: Node, { term }: Message): boolean {
  return role === "primary" && term === promised;
}

/** Rule 10: a primary that meets a higher term stops. */
function yieldTo(world: World, node: Node, { term }: Message): void {
  if (node.role !== "primary" || term <= node.promised) return;
  stepDown(world, node);
  node.promised = term;
}

/** Rule 23. */
function onAck(world: World, node: Node, message: Extract<Message, { type: "ack" }>): void {
  const { from, held, synced } = message;
  const known = node.acked[from] ?? { held: -1, synced: -1 };
  node.acked[from] = {
    held: Math.max(known.held, held),
    synced: Math.max(known.synced, synced),
  };
  advance(world, node);
}

/** Rules 1–3. */
function follow(
  world: World,
  node: Node,
  message: Extract<Message, { type: "snapshot" | "delta" }>,
): void {
  const { type, term, from, copy, isAsking } = message;
  if (term < node.promised) {
    tell(world, node, from, { type: "stale", term: node.promised });
    return;
  }
  if (term > node.promised) {
    stepDown(world, node);
    node.promised = term;
  }
  node.primary = from;
  node.election = null;
  const isSameStream = node.copy.stream === term;
  const lacks = copy.position - node.copy.position;
  if (type === "delta" && (!isSameStream || lacks > 1)) {
    tell(world, node, from, { type: "need", term });
    return;
  }
  if (!isSameStream || lacks > 0) {
    if (!isSameStream && world.bounds.rules.halfBase === true) logHalf(node, message);
    node.copy = copy;
    node.removedFrom = -1;
    append(world, node);
  }
  if (!isSameStream) node.askedFor = -1;
  if (isAsking) expectReport(node, node.copy.position);
  acknowledge(world, node, from);
}

/** The primary hears of this position once it is synced, unless it hears now. */
function expectReport(node: Node, position: number): void {
  if (syncedPosition(node) < position) node.askedFor = Math.max(node.askedFor, position);
}

/** With `halfBase` a log names the new stream before it holds all that the snapshot says. */
function logHalf({ copy, promised, unsynced }: Node, message: { copy: Node["copy"] }): void {
  unsynced.push({ ...message.copy, commits: copy.commits, promised });
}
