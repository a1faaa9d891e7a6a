/**
 * Rule 31: sends from one partition to another across power losses. Here a partition is only its stream, of
 * which the beginning is on disk. A power loss cuts each stream anywhere behind that.
 */
import type { Event } from "../exploration/machine.ts";
import type { Budget, Search } from "../exploration/search.ts";
import type { Rules } from "./rules.ts";

/** Numbers the sends of a partition: era, then number. The target keeps the highest, and takes only higher ones. */
type SendId = readonly [era: number, number: number];

interface Commit {
  readonly call: number;
  readonly sendId: SendId;
}

interface Stream {
  commits: Commit[];
  /** So many are on disk. */
  synced: number;
}

interface Sends {
  readonly rules: Rules;
  /** Each commit sends once. */
  readonly sender: Stream;
  /** What has arrived. */
  readonly target: Stream;
  /** The sender has taken so many sends out of its outbox. */
  forgotten: number;
  /** Power losses so far. */
  era: number;
}

const callCount = 3;

export function searchOfSends(rules: Rules): Search<Sends> {
  return {
    bounds: { calls: callCount, rules },
    begin: () => ({
      rules,
      sender: { commits: [], synced: 0 },
      target: { commits: [], synced: 0 },
      forgotten: 0,
      era: 0,
    }),
    apply,
    judge,
    tell: (sends, event) => {
      apply(sends, event);
      return `${event.join(" ")}   [${inWords(sends.sender)}, target ${inWords(sends.target)}]`;
    },
    budget: { losePower: 2 },
    possible,
  };
}

function isBelow(one: SendId, other: SendId): boolean {
  return one[0] < other[0] || (one[0] === other[0] && one[1] < other[1]);
}

function highestOf(commits: readonly Commit[]): SendId {
  return commits.at(-1)?.sendId ?? [-1, 0];
}

/** Returns whether the event was possible. */
function apply(sends: Sends, [type, a, b]: Event): boolean {
  const { sender, target } = sends;
  switch (type) {
    case "run":
      return run(sends, Number(a));
    case "syncSender":
      return sync(sender);
    case "syncTarget":
      return sync(target);
    case "deliver":
      return deliver(sends);
    case "forget":
      return forget(sends);
    default:
      return losePower(sends, Number(a), Number(b));
  }
}

/** For the first time, or again because the first run was lost. */
function run({ sender, era, rules }: Sends, call: number): boolean {
  if (sender.commits.some((commit) => commit.call === call)) return false;
  const [lastEra, last] = sender.commits.at(-1)?.sendId ?? [0, 0];
  const isSameEra = rules.plainNumbers === true || lastEra === era;
  const sendId: SendId = [rules.plainNumbers === true ? 0 : era, isSameEra ? last + 1 : 1];
  sender.commits.push({ call, sendId });
  return true;
}

function sync(stream: Stream): boolean {
  if (stream.synced === stream.commits.length) return false;
  stream.synced += 1;
  return true;
}

/** In order, and only what is durable. */
function deliver({ sender, target, forgotten, rules }: Sends): boolean {
  const highest = highestOf(target.commits);
  const next = sender.commits.findIndex(
    ({ sendId }, index) => index >= forgotten && isBelow(highest, sendId),
  );
  if (next < 0 || (next >= sender.synced && rules.sendEarly !== true)) return false;
  target.commits.push(sender.commits[next]!);
  return true;
}

/** Once the target has it durable. */
function forget(sends: Sends): boolean {
  const { sender, target, forgotten, rules } = sends;
  const next = sender.commits[forgotten];
  const known =
    rules.forgetEarly === true ? target.commits : target.commits.slice(0, target.synced);
  if (next === undefined || isBelow(highestOf(known), next.sendId)) return false;
  sends.forgotten += 1;
  return true;
}

function losePower(sends: Sends, sent: number, arrived: number): boolean {
  const { sender, target } = sends;
  if (!mayEndAt(sender, sent) || !mayEndAt(target, arrived)) return false;
  sends.era += 1;
  for (const [stream, length] of [
    [sender, sent],
    [target, arrived],
  ] as const) {
    stream.commits = stream.commits.slice(0, length);
    stream.synced = length;
  }
  sends.forgotten = Math.min(sends.forgotten, sent);
  return true;
}

function mayEndAt({ commits, synced }: Stream, length: number): boolean {
  return length >= synced && length <= commits.length;
}

function possible({ sender, target }: Sends, budget: Budget): Event[] {
  const events: Event[] = [["syncSender"], ["syncTarget"], ["deliver"], ["forget"]];
  for (let call = 0; call < callCount; call++) events.push(["run", call]);
  if (budget["losePower"] === 0) return events;
  for (let sent = sender.synced; sent <= sender.commits.length; sent++) {
    for (let arrived = target.synced; arrived <= target.commits.length; arrived++) {
      events.push(["losePower", sent, arrived]);
    }
  }
  return events;
}

/** Which promise a state breaks, if it does not change any more but for deliveries. */
function judge({ sender, target, forgotten, era }: Sends): string | null {
  const arrived = target.commits.map(({ call }) => call);
  if (new Set(arrived).size < arrived.length) return "D3 a send has two effects";
  const sent = sender.commits.map(({ call }) => call);
  const isHalf = arrived.slice(0, target.synced).some((call) => !sent.includes(call));
  if (era > 0 && isHalf) return "D2 the effect of a send stays, and its sender is lost";
  const highest = highestOf(target.commits);
  const isLost = sender.commits.some(
    ({ call, sendId }, index) =>
      !arrived.includes(call) && (index < forgotten || !isBelow(highest, sendId)),
  );
  return isLost ? "D1 a send is lost" : null;
}

function inWords({ commits, synced }: Stream): string {
  const calls = commits.map(({ call }, index) => `k${call}${index + 1 === synced ? "|" : ""}`);
  return `{${calls.join(" ")}}`;
}
