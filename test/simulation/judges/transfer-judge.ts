/** Judges transactions between any keys: by the purses alone, and against what callers were told. */
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import { Draft } from "../../../src/state/draft.ts";
import { versionOf } from "../../../src/state/envelope/code-version.ts";
import { plainOf } from "../../../src/state/plain.ts";
import type { History } from "../history.ts";
import { purseKeys, purseState, transferFunctions } from "../workload/transfer-functions.ts";
import { committedEntity } from "./committed-entity.ts";
import type { Violations } from "./invariants.ts";
import { anomalyIn, transferOf, type Transfer } from "./serial-order.ts";

type Nodes = readonly LatticeNode[];

const { slip, receipts } = transferFunctions(1);
const names = purseKeys.flatMap((key) => [`purse/${key}`, `slip/${key}`, `broker/${key}`]);

/** Judges a cluster that is at rest after its faults. */
export function judgeTransfers(
  transfers: readonly Transfer[],
  nodes: Nodes,
  { lossy, hasDisks }: History,
  violations: Violations,
): void {
  if (transfers.length === 0) return;
  if (lossy.length > 0 && !hasDisks) return judgeLedgers(nodes, "in the end", violations);
  judgePurses(nodes, "in the end", violations);
  judgeReceipts(nodes, "in the end", violations);
  const versions = new Map(pursesIn(nodes).map(({ key, rows }) => [key, rows.map(({ id }) => id)]));
  const steps = [...versions.values()].flat();
  for (const { id, answer, writes } of transfers) {
    const found = steps.filter((step) => transferOf(step) === id);
    const isWhole = found.length === writes.length && writes.every((step) => found.includes(step));
    const holds = (isWhole && answer !== "not run") || (found.length === 0 && answer !== "ok");
    violations.check("X2", holds, () => {
      return `${id} was answered ${answer}, and has written [${found.join()}] of [${writes.join()}]`;
    });
  }
  const anomaly = anomalyIn(transfers, versions);
  violations.check("X3", anomaly === undefined, () => anomaly!);
}

/** Judges any state whose intents have had time to resolve, such as a restored one. */
export function judgePurses(nodes: Nodes, where: string, violations: Violations): void {
  judgeLedgers(nodes, where, violations);
  const purses = pursesIn(nodes);
  const writers = purses.flatMap(({ rows }) => rows.map(({ id }) => transferOf(id)));
  for (const { key, rows, count, isMigrated } of purses) {
    const check = (holds: boolean, what: string): void =>
      violations.check("X1", holds, () => `${where}, purse/${key} ${what}`);
    check(count === rows.length, `counts ${count} writes, and has ${rows.length} rows`);
    for (const [at, { id, position, size }] of rows.entries()) {
      const found = writers.filter((writer) => writer === transferOf(id)).length;
      check(found === size, `has ${id}, whose transfer has left ${found} of ${size} rows`);
      check(position === at, `has ${id} after ${at} writes, of which it saw ${position}`);
    }
    const flipCount = rows.filter(({ way }) => way === "flip").length;
    const entity = committedEntity(nodes, `slip/${key}`);
    const slipCount = entity ? plainOf(entity, slip.state).count : 0;
    check(slipCount === flipCount % 2, `has ${slipCount} slips after ${flipCount} flips`);
    violations.check("V1", isMigrated, () => `${where}, purse/${key} wrongly passes for version 2`);
  }
}

/** Judges the purses' sends and events, once all have been delivered. */
export function judgeReceipts(nodes: Nodes, where: string, violations: Violations): void {
  const entity = committedEntity(nodes, "receipts/all");
  for (const { key, rows } of pursesIn(nodes)) {
    const sent = rows.filter(({ way }) => way === "send" || way === "emit").length;
    const noted = (entity && plainOf(entity, receipts.state).counts[key]) ?? 0;
    violations.check("X1", noted === sent, () => {
      return `${where}, purse/${key} has ${noted} receipts for ${sent} sends and events`;
    });
  }
}

/** Names a key that still has an intent or a decision. */
export function keyWithLedger(nodes: Nodes): string | undefined {
  return names.find((name) => committedEntity(nodes, name)?.ledgerIfAny !== undefined);
}

function judgeLedgers(nodes: Nodes, where: string, violations: Violations): void {
  const isLocked = (name: string): boolean =>
    nodes.some(({ parts }) => parts.turns.queues.get(name)?.isHeld === true);
  const name = keyWithLedger(nodes) ?? names.find(isLocked);
  violations.check("X4", name === undefined, () => `${where}, ${name!} has a ledger or a lock`);
}

function pursesIn(nodes: Nodes) {
  return purseKeys.flatMap((key) => {
    const entity = committedEntity(nodes, `purse/${key}`);
    if (entity === undefined) return [];
    const { view } = new Draft({ entity, shape: purseState, writer: 1, hybridTime: 1 });
    const count = view.count.value;
    const rows = view.rows.range().map(([id, row]) => ({ id, ...row }));
    rows.sort((a, b) => a.position - b.position);
    return { key, rows, count, isMigrated: versionOf(entity) < 2 || view.recount.value === count };
  });
}
