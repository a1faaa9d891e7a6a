/**
 * C41: no accepted work disappears. A parcel's key sends, emits and starts tasks, and then expires or
 * deletes itself. Each piece of that work is either booked by the logbook, or listed as failed work.
 * The functions have default settings.
 */
import type { Client } from "../../../src/client/client.ts";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { internal } from "../../../src/definition/internal.ts";
import { event, on } from "../../../src/definition/events.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import type { TaskEnd } from "../../../src/definition/tasks.ts";
import { failedTasksOf } from "../../../src/features/tasks/failed-tasks.ts";
import { LatticeError } from "../../../src/model/error.ts";
import { randomBelow } from "../../../src/model/random.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import { Entity } from "../../../src/state/entity.ts";
import { plainOf } from "../../../src/state/plain.ts";
import type { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import type { History } from "../history.ts";
import { committedEntity } from "../judges/committed-entity.ts";
import type { Violations } from "../judges/invariants.ts";
import type { Scenario } from "../scenario.ts";
import type { SimulatedClient } from "./workload.ts";

const ttlMs = 2_000;
/** Parcels with tasks let their keys expire. The others delete theirs, which would cancel tasks. */
const keys = { expiring: ["a", "b"], deleted: ["x"] } as const;

/** One piece of work, and what its handler does with it. */
type Piece = { readonly name: string; readonly fate: "done" | "refused" | "broken" };
type Job = Piece & { readonly sleepMs: number };
type Parcel = Record<"sends" | "events", Piece[]> & Record<"told" | "quiet", Job[]>;

const parcel = defineFunction({
  ttlMs,
  state: { count: crdt.counter() },
  events: { ran: event<Piece>() },
  tasks: {
    async work(task, { name, fate, sleepMs }: Job): Promise<void> {
      await task.sleep("work", sleepMs);
      if (fate === "broken") throw new Error("broken");
      if (name.startsWith("quiet")) await task.call("done", name);
    },
  },
  handlers: {
    run(ctx, { sends, events, told, quiet }: Parcel): void {
      ctx.state.count.add(1);
      for (const piece of sends) ctx.send(logbook, "main").book(piece);
      for (const piece of events) ctx.emit("ran", piece);
      for (const job of told) ctx.start("work", job, { id: job.name, onEnd: "ended" });
      for (const job of quiet) ctx.start("work", job, { id: job.name });
      if (told.length + quiet.length === 0) ctx.delete();
    },
    done: (ctx, name: string): void => ctx.send(logbook, "main").book({ name, fate: "done" }),
    ended: internal((ctx, { id }: TaskEnd): void =>
      ctx.send(logbook, "main").book({ name: id, fate: "done" }),
    ),
  },
});

const logbook = defineFunction({
  state: { booked: crdt.map(crdt.counter()) },
  follows: [on(parcel.events.ran, () => "main", "book")],
  handlers: {
    book(ctx, { name, fate }: Piece): void {
      if (fate === "refused") ctx.fail("failed_precondition", "declined");
      if (fate === "broken") throw new Error("broken");
      ctx.state.booked.at(name).add(1);
    },
  },
});

export const parcelFunctions = { parcel, logbook };

export class ParcelCalls {
  readonly #cluster: SimulatedCluster;
  readonly #scenario: Scenario;
  /** The names of the pieces of the parcels that were answered. */
  readonly #accepted: string[] = [];
  #unansweredCount = 0;

  constructor(cluster: SimulatedCluster, scenario: Scenario) {
    this.#cluster = cluster;
    this.#scenario = scenario;
  }

  static mayGo(name: string): boolean {
    return name.startsWith("parcel/");
  }

  start({ client }: SimulatedClient): void {
    const { seed, parcelCount, durationMs } = this.#scenario;
    const random = seededRandom(seed, "parcels");
    let pieceCount = 0;
    const pieces = (kind: string, length: number, fate?: Piece["fate"]): Job[] =>
      Array.from({ length }, () => ({
        name: `${kind} ${++pieceCount}`,
        fate: fate ?? (["done", "done", "refused", "broken"] as const)[randomBelow(random, 4)]!,
        sleepMs: randomBelow(random, 3 * ttlMs),
      }));
    for (let at = 0; at < parcelCount; at++) {
      const taskCount = random() < 0.7 ? 1 : 0;
      const among = taskCount > 0 ? keys.expiring : keys.deleted;
      const key = among[randomBelow(random, among.length)]!;
      const work: Parcel = {
        sends: random() < 0.03 ? pieces("send", 150, "refused") : pieces("send", 2),
        events: pieces("event", 2),
        told: pieces("told", taskCount),
        quiet: pieces("quiet", taskCount),
      };
      this.#cluster.time.timers.after(random() * durationMs, () => {
        void this.#run(client, key, work);
      });
    }
  }

  /** Waits until every parcel is answered, and its tasks have ended. */
  async finish(rest: () => Promise<void>): Promise<void> {
    if (this.#scenario.parcelCount === 0) return;
    const { time } = this.#cluster;
    await time.run({ untilAt: time.now + 60_000, condition: () => this.#unansweredCount === 0 });
    await rest();
  }

  judge({ lossy, hasDisks }: History, violations: Violations): void {
    if (lossy.length > 0 && !hasDisks) return;
    const nodes = this.#cluster.running();
    const entity = committedEntity(nodes, "logbook/main") ?? Entity.create("logbook/main");
    const { booked } = plainOf(entity, logbook.state);
    const failedCalls = nodes
      .flatMap((node) => node.failedSends({ function: "parcel", limit: 100_000 }))
      .map(({ input }) => (input as Piece).name);
    const failedTasks = keys.expiring
      .flatMap((key) => failedTasksOf(committedEntity(nodes, `parcel/${key}`)).all())
      .map(({ id }) => id);
    for (const name of this.#accepted) {
      const count = (booked[name] ?? 0) + failedCalls.filter((each) => each === name).length;
      // A task may be booked, and then fail or expire before its end is recorded.
      const isKept = count === 1 || (count === 0 && failedTasks.includes(name));
      violations.check("C41", isKept, () => `${name} was booked or has failed ${count} times`);
    }
  }

  async #run(client: Client<typeof parcelFunctions>, key: string, work: Parcel): Promise<void> {
    this.#unansweredCount += 1;
    try {
      await client.get("parcel", key).run(work);
      this.#accepted.push(...Object.values(work).flatMap((all) => all.map(({ name }) => name)));
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
    } finally {
      this.#unansweredCount -= 1;
    }
  }
}
