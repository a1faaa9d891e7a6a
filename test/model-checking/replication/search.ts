/** What may happen next in an exhaustive search: what is on its way may arrive in any order, or never. */
import type { Event } from "../exploration/machine.ts";
import type { Budget } from "../exploration/search.ts";
import { mayCall } from "./clients.ts";
import { outboxOf, sendOf } from "./copies.ts";
import { overAt } from "./events.ts";
import { copyAt } from "./owner-sets.ts";
import { places } from "./settle.ts";
import type { World } from "./world.ts";

/** The clock that `setClock` gives a node: beyond the end of every call. */
const farAhead = 9;

/** Faults need a budget; what is on its way does not. */
export function possible(world: World, budget: Budget): Event[] {
  const nodes = [...world.nodes.keys()];
  const events: Event[] = [["pass"]];
  // Others would only pass on what they get.
  const leaders = (partition: number) =>
    nodes.filter((node) => world.partitions[partition]?.copies[node]!.role === "primary");
  for (const { key } of world.requests) events.push(["arrive", key]);
  for (const { request } of world.answers) events.push(["answer", request.key]);
  for (const index of world.calls.keys()) {
    if (!mayCall(world, index)) continue;
    events.push(...leaders(0).map((node): Event => ["call", index, node]));
  }
  for (const node of nodes) {
    events.push(["crash", node], ["restart", node], ["setClock", node, farAhead]);
    for (const other of nodes) events.push(["cut", node, other], ["link", node, other]);
  }
  for (const place of places(world)) {
    const at = [place.partition, place.node] as const;
    events.push(...nodes.map((from): Event => ["receive", ...at, from]));
    for (const type of ["takeOver", "moveTime", "forget", "degrade", "merge", "changeOwners"]) {
      events.push([type, ...at]);
    }
    const copy = copyAt(place);
    for (const to of place.partition === 0 ? leaders(1) : []) {
      events.push(["ask", ...at, to]);
      for (const entry of outboxOf(copy)) events.push(["deliver", ...at, to, sendOf(entry)]);
      for (const entry of overAt(place)) events.push(["tellOver", ...at, to, sendOf(entry)]);
    }
  }
  const free = new Set(["receive", "arrive", "answer"]);
  return events.filter(([type]) => free.has(type) || (budget[type] ?? 0) > 0);
}
