/** What must hold in the end, whatever has happened. */
import type { Chance } from "../exploration/chance.ts";
import { askOf } from "./calls.ts";
import { nameOf } from "./clients.ts";
import { sendOf, type RunEntry } from "./copies.ts";
import { apply } from "./events.ts";
import { copyAt, ownersOf } from "./owner-sets.ts";
import { heal, leaderOf, places, settle } from "./settle.ts";
import { newCall, nodeOf, processOn, type World } from "./world.ts";

/** Ends the faults, lets everything come to rest, and says which promise is broken, if any. */
export function judge(world: World, chance: Chance): string | null {
  if (world.fault !== null) return world.fault;
  heal(world);
  if (!settle(world, chance)) return "P3 it never comes to rest";
  const broken = problemOf(world) ?? refusal(world, chance);
  return broken ?? problemOf(world) ?? remains(world, chance) ?? problemOf(world);
}

function problemOf(world: World): string | null {
  if (world.fault !== null) return world.fault;
  const ran = world.partitions.map((_, partition) => ranIn(world, partition));
  const entries = ran.flat();
  const ids = new Set(entries.map(({ id }) => id));
  for (const id of Object.keys(world.acknowledged)) {
    if (!ids.has(id)) return `P1 the acknowledged commit ${id} is lost`;
  }
  for (const id of Object.keys(world.shown)) {
    if (!ids.has(id)) return `P5 a reader was shown ${id}, which never was`;
  }
  for (const [name, process] of Object.entries(world.degraded)) {
    if (processOn(world, nodeOf(process)) !== process) continue;
    if (!entries.some((entry) => entry.name === name)) return `P12 the degraded ${name} is lost`;
  }
  for (const { call, attempt, name } of entries) {
    if (`${call}#${attempt}` in world.notRun) return `P6 attempt ${attempt} of ${name} has run`;
  }
  return torn(world) ?? effects(world, ran[0]!, ran[1] ?? []);
}

/** P10: a transaction has changed both entities, or neither. */
function torn(world: World): string | null {
  const { log } = copyAt({ world, partition: 0, node: leaderOf(world, 0) });
  const half = ranIn(world, 0).find(
    ({ id, call, changesOther }) =>
      world.calls[call]?.kind === "transact" &&
      !changesOther &&
      !log.some((entry) => entry.type === "other" && entry.of === id),
  );
  return half === undefined ? null : `P10 only half of ${half.name} took effect`;
}

function ranIn(world: World, partition: number): RunEntry[] {
  const leader = copyAt({ world, partition, node: leaderOf(world, partition) });
  return leader.log.filter((entry) => entry.type === "run");
}

/** P2: calls, asks and sends take effect exactly once. */
function effects(
  world: World,
  called: readonly RunEntry[],
  reached: readonly RunEntry[],
): string | null {
  const counts = new Map<string, number>();
  for (const { name } of [...called, ...reached]) counts.set(name, (counts.get(name) ?? 0) + 1);
  for (const [index, { hasConsent, status, kind }] of world.calls.entries()) {
    if (hasConsent) continue;
    const name = nameOf(index);
    const count = counts.get(name) ?? 0;
    const askCount = counts.get(askOf(name)) ?? 0;
    if (count > 1) return `P2 ${name} took effect ${count} times`;
    if (askCount > 1) return `P2 the ask of ${name} took effect ${askCount} times`;
    if (status === "ok" && count === 0) return `P2 ${name} took no effect`;
    if (kind === "ask" && count > askCount) return `P2 the ask of ${name} took no effect`;
  }
  for (const entry of called.filter(({ sends }) => sends)) {
    const count = counts.get(sendOf(entry)) ?? 0;
    if (count !== 1) return `P2 the send of ${entry.name} took effect ${count} times`;
  }
  return null;
}

/** Every client makes one more call of each kind: with whatever clock it has, it must succeed. */
function refusal(world: World, chance: Chance): string | null {
  const kinds = new Set(world.calls.map(({ kind }) => kind));
  for (const call of world.calls) if (call.status === "new") call.status = "failed";
  for (const client of world.clients.keys()) {
    for (const kind of kinds) {
      const index = world.calls.length;
      const number = Math.max(-1, ...numbersOf(world, client)) + 1;
      world.calls.push(newCall(kind, client, number));
      apply(world, ["call", index, Math.floor(chance() * world.nodes.length)]);
      if (!settle(world, chance)) return "P8 an honest call never ends";
      if (world.calls[index]!.status !== "ok") return "P8 an honest call is refused";
    }
  }
  return null;
}

function numbersOf(world: World, client: number): number[] {
  return world.calls.filter((call) => call.client === client).map(({ number }) => number);
}

/** When time has passed, nothing is remembered of calls. */
function remains(world: World, chance: Chance): string | null {
  const latest = Math.max(...places(world).flatMap((place) => endsAt(place)), 0);
  for (const node of world.nodes) node.clock = latest + 10;
  for (const { partition, node } of places(world)) apply(world, ["moveTime", partition, node]);
  if (!settle(world, chance)) return "P3 it never comes to rest";
  for (const { partition, node } of places(world)) apply(world, ["forget", partition, node]);
  for (const partition of world.partitions.keys()) {
    const leader = copyAt({ world, partition, node: leaderOf(world, partition) });
    for (const owner of ownersOf(leader)) {
      const { records, words } = copyAt({ world, partition, node: nodeOf(owner) });
      const [left] = [...Object.keys(records), ...Object.keys(words)];
      if (left !== undefined) return `P9 the record of ${left} stays for ever`;
    }
  }
  return null;
}

function endsAt(place: Parameters<typeof copyAt>[0]): number[] {
  const { records, words, log } = copyAt(place);
  const times = log.flatMap((entry) =>
    entry.type === "time"
      ? [entry.watermark, entry.deliveryDeadline]
      : "end" in entry
        ? [entry.end]
        : [],
  );
  return [...Object.values(records), ...Object.values(words)]
    .map(({ end }) => end ?? 0)
    .concat(times);
}
