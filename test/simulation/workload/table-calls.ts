/**
 * Changes tables from all nodes at once, and so from every side of a split. C36 compares each copy of
 * a table with a map that got the same changes, C37 the final rows with the answers, and C38 the
 * errors with those that a fault explains.
 */
import { isDeepStrictEqual } from "node:util";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import type { WhenSplit } from "../../../src/model/acks.ts";
import { LatticeError } from "../../../src/model/error.ts";
import { randomBelow } from "../../../src/model/random.ts";
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import { Draft } from "../../../src/state/draft.ts";
import { Entity } from "../../../src/state/entity.ts";
import type { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import type { History } from "../history.ts";
import { committedEntity } from "../judges/committed-entity.ts";
import type { Violations } from "../judges/invariants.ts";
import type { Scenario } from "../scenario.ts";

const shape = {
  /** A row for each edit that took effect, by its id. */
  edits: crdt.table<true>(),
  table: crdt.table<string>(),
  map: crdt.map<string>(),
};

interface Edit {
  readonly id: number;
  readonly clears: boolean;
  readonly deletes: readonly string[];
  readonly sets: readonly string[];
}

interface EditRecord {
  readonly name: string;
  answer: "ok" | "degraded" | "not run" | "unknown";
}

export const tableFunctions = { sheet: makeSheet("serve"), roster: makeSheet("refuse") };

const entities = [
  ["sheet", "a"],
  ["sheet", "b"],
  ["roster", "a"],
] as const;
const rowKeyCount = 30;

export class TableCalls {
  /** An edit's id is its index. */
  readonly #records: EditRecord[] = [];
  readonly #cluster: SimulatedCluster;
  readonly #scenario: Scenario;
  readonly #violations: Violations;
  readonly #random;

  constructor(cluster: SimulatedCluster, scenario: Scenario, violations: Violations) {
    this.#cluster = cluster;
    this.#scenario = scenario;
    this.#violations = violations;
    this.#random = seededRandom(scenario.seed, "tables");
  }

  start(): void {
    const { tableBurstCount, durationMs } = this.#scenario;
    for (let i = 0; i < tableBurstCount; i++) {
      this.#cluster.time.timers.after(this.#random() * durationMs, () => this.#burst());
    }
  }

  judge({ lossy, hasDisks, endCount }: History): void {
    const nodes = this.#cluster.running();
    for (const name of new Set(this.#records.map((record) => record.name))) this.#compare(name);
    for (const [id, { name, answer }] of this.#records.entries()) {
      const isThere = stateOf(committedEntity(nodes, name) ?? Entity.create(name)).edits.has(id);
      const holds = {
        ok: isThere || (lossy.length > 0 && !hasDisks),
        // A fork is lost with its process.
        degraded: isThere || lossy.length + endCount > 0,
        "not run": !isThere,
        unknown: true,
      }[answer];
      this.#violations.check("C37", holds, () => {
        return `edit ${id} of ${name} was answered ${answer}, and its row is ${isThere ? "there" : "gone"}`;
      });
    }
  }

  #burst(): void {
    const [functionName, key] = entities[randomBelow(this.#random, entities.length)]!;
    this.#compare(`${functionName}/${key}`);
    for (const { state, node } of this.#cluster.lives.values()) {
      if (state === "up" && node !== undefined) void this.#edit(node, functionName, key);
    }
  }

  async #edit(node: LatticeNode, functionName: string, key: string): Promise<void> {
    const record: EditRecord = { name: `${functionName}/${key}`, answer: "unknown" };
    const id = this.#records.push(record) - 1;
    const clears = this.#random() < 0.15;
    const edit = { id, clears, deletes: this.#drawRowKeys(3), sets: this.#drawRowKeys(5) };
    try {
      const sheet = node.get<typeof tableFunctions.sheet>(functionName, key);
      const { degraded } = await sheet.with({ reply: "full" }).edit(edit);
      record.answer = degraded ? "degraded" : "ok";
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
      if (!error.indeterminate) record.answer = "not run";
      this.#violations.check("C38", this.#isExpected(error), () => {
        return `edit ${id} of ${record.name} failed with ${error.code}: ${error.message}`;
      });
    }
  }

  /** Whether a fault explains the error. Otherwise tables that never work would pass. */
  #isExpected({ code }: LatticeError): boolean {
    const bugs = [
      "handler_error",
      "invalid_argument",
      "failed_precondition",
      "too_large",
      "internal",
    ];
    return !bugs.includes(code);
  }

  #drawRowKeys(count: number): string[] {
    return Array.from({ length: count }, () => `r${randomBelow(this.#random, rowKeyCount)}`);
  }

  #compare(name: string): void {
    for (const { identity, parts } of this.#cluster.running()) {
      const entity = parts.partitions.replica(parts.partitions.partitionOf(name))?.glance(name);
      if (entity === undefined) continue;
      const { table, map } = stateOf(entity);
      const rows = table.range();
      const entries = [...map.entries()].sort(([a], [b]) => (a < b ? -1 : 1));
      const holds = table.size === map.size && isDeepStrictEqual(rows, entries);
      this.#violations.check("C36", holds, () => {
        return `on ${identity.id}, ${name} has ${table.size} rows, ${rows.join(" ")}, and its map ${entries.join(" ")}`;
      });
    }
  }
}

function makeSheet(whenSplit: WhenSplit) {
  return defineFunction({
    state: shape,
    whenSplit,
    handlers: {
      edit({ state }, { id, clears, deletes, sets }: Edit): void {
        state.edits.set(id, true);
        for (const field of [state.table, state.map]) {
          if (clears) field.clear();
          for (const key of deletes) field.delete(key);
          for (const key of sets) field.set(key, `edit-${id}`);
        }
      },
    },
  });
}

function stateOf(entity: Entity) {
  return new Draft({ entity, shape, writer: 1, hybridTime: 1 }).view;
}
