/** What must hold in the end, whatever has happened. */
import type { Chance } from "../exploration/chance.ts";
import { apply } from "./events.ts";
import { speaksFor } from "./lives.ts";
import { heal, leaderOf, settle } from "./settle.ts";
import { epochOf, nodeOf, type World } from "./world.ts";

/** Ends the faults, lets everything come to rest, and says which promise is broken, if any. */
export function judge(world: World, chance: Chance): string | null {
  const { gone } = world.bounds;
  heal(world);
  if (settle(world, chance)) return problemOf(world);
  if (gone < 0) return world.fault ?? (isLostForGood(world) ? null : "L1 it never comes to rest");
  for (const node of world.nodes.keys()) apply(world, ["forget", node, gone]);
  if (!settle(world, chance)) return world.fault ?? `L2 no service without node ${gone}`;
  const isExcused = !world.bounds.endsInPowerLoss;
  return problemOf(world) ?? (isExcused ? null : `L2 an operator is needed without node ${gone}`);
}

/** Where owners keep no log, all of them may have died: then there is nobody who could lead. */
function isLostForGood(world: World): boolean {
  if (world.bounds.withoutLog.length === 0) return false;
  const living = world.nodes.filter(({ isUp, copy }) => isUp && copy.stream >= 0);
  const [newest] = living.sort(
    ({ copy: one }, { copy: other }) => other.stream - one.stream || other.position - one.position,
  );
  return !living.some(({ id }) =>
    newest!.copy.owners.processes.some((owner) => speaksFor(world, id, owner)),
  );
}

function problemOf(world: World): string | null {
  if (world.fault !== null) return world.fault;
  const { copy } = leaderOf(world)!;
  // A commit's id begins with its term.
  const isSuperseded = (id: string) => epochOf(parseInt(id)) < epochOf(world.foundedAt);
  for (const id of Object.keys(world.durable)) {
    if (id in copy.commits) continue;
    if (!isSuperseded(id)) return `D1 the durable commit ${id} is lost`;
    if (!(id in world.aside)) return `R2 the durable commit ${id} was not set aside`;
  }
  for (const id of Object.keys(world.inMemory)) {
    if (!(id in copy.commits) && !isSuperseded(id))
      return `P1 the commit ${id} is lost after one crash`;
  }
  const calls = Object.values(copy.commits);
  const repeated = calls.find((call, index) => calls.indexOf(call) < index);
  if (repeated !== undefined) return `P2 call ${repeated} took effect twice`;
  const content = Object.keys(copy.commits).sort().join();
  const areEqual = copy.owners.processes.every(
    (owner) => Object.keys(world.nodes[nodeOf(owner)]!.copy.commits).sort().join() === content,
  );
  return areEqual ? null : "P3 owners differ";
}
