/** Runs a program on a test cluster, as its clients, its faults and its operator. */
import type * as main from "latticework";
import type { LatticeError } from "latticework";
import type * as testing from "latticework/testing";
import { archive, deadlineMs, functionsOf, textOf, type World } from "./functions.ts";
import { unfinished, type Claim, type Effect, type History } from "./judge.ts";
import { isLease, stepsIn, type Fault, type Job, type Program } from "./program.ts";

/** The package under test. */
export type Product = typeof main & typeof testing;
type Cluster = testing.TestCluster<ReturnType<typeof functionsOf>>;

/** After the last fault, all work must succeed within this time. */
const patienceMs = 180_000;
/** How long clients and the operator wait before they retry. */
const retryMs = 1_500;
/** A fault strikes after this time even if no handler begins. */
const aimMs = 3_000;

export async function runProgram(
  product: Product,
  program: Program,
): Promise<{ history: History; trace: string[] }> {
  const stage = new Stage(program);
  const functions = functionsOf(product, program, stage);
  const cluster = await product.createTestCluster({ functions, seed: program.seed, partitions: 8 });
  try {
    return { history: await stage.play(cluster), trace: stage.lines };
  } finally {
    stage.end();
    await cluster.close();
  }
}

class Stage implements World {
  startAt = 0;
  readonly lines: string[] = [];
  readonly retried = new Set<string>();
  readonly callIds: World["callIds"] = [];
  readonly #redelivered = new Set<string>();
  readonly #replies = new Map<string, readonly Claim[] | "failed" | "unknown">();
  /** The jobs in the order in which their runs began. */
  readonly #begun: Job[] = [];
  readonly #program: Program;
  #cluster!: Cluster;
  #isOver = false;

  constructor(program: Program) {
    this.#program = program;
  }

  now(): number {
    return this.#cluster.time.wallNow - this.startAt;
  }

  trace(line: string): void {
    if (!this.#isOver) this.lines.push(`${this.now().toFixed(1).padStart(8)} ${line}`);
  }

  began(tag: string): void {
    this.#begun.push(...this.#program.jobs.filter(({ name }) => name === tag));
  }

  async play(cluster: Cluster): Promise<History> {
    this.#cluster = cluster;
    this.startAt = Math.ceil(cluster.time.wallNow);
    const { jobs, faults } = this.#program;
    let callerCount = jobs.length;
    const callers = jobs.map((job) => this.#begin(job).then(() => (callerCount -= 1)));
    const operator = this.#operate();
    for (const fault of faults) await this.#strike(fault);
    const untilAt = this.now() + patienceMs;
    for (let waitMs = 500; this.now() < untilAt; waitMs *= 1.3) {
      await cluster.advance(waitMs);
      if (callerCount === 0 && unfinished(this.#program, (await this.#read()).effects).length === 0)
        break;
    }
    // What is still under way gets the time to have an effect too many.
    await cluster.advance(2 * retryMs);
    this.end();
    await Promise.all([...callers, operator]);
    const { retried, callIds } = this;
    return {
      ...(await this.#read({ pings: true })),
      replies: this.#replies,
      redelivered: this.#redelivered,
      retried,
      callIds,
    };
  }

  /** Makes the clients and the operator stop retrying. */
  end(): void {
    this.#isOver = true;
  }

  async #begin(job: Job): Promise<void> {
    const { name, caller, key, startAt } = job;
    const { client } = this.#cluster;
    // Timers and expiry are set ahead, so that they are due on time.
    if (caller !== "timer" && caller !== "onExpire") await this.#cluster.advance(startAt);
    const isRepeated = caller !== "client" && caller !== "transaction";
    const options = { timeoutMs: 2 * deadlineMs, ...(isRepeated && { idempotencyKey: name }) };
    const call = async (): Promise<void> => {
      if (caller === "send" || caller === "event")
        await client.get("origin", name).with(options).begin({ name, caller, key, startAt });
      else if (caller === "timer" || caller === "onExpire" || caller === "task")
        await client.get("desk", key).with(options).begin({ name, caller, key, startAt });
      else {
        const handle = client.get((caller === "transaction" ? "till" : "desk") as "desk", key);
        this.#replies.set(name, await handle.with(options).run({ tag: name }));
      }
    };
    while (!this.#isOver) {
      try {
        await call();
        return;
      } catch (error) {
        this.trace(`the client of ${name} gets ${textOf(error)}`);
        if (!isRepeated) {
          this.#replies.set(name, (error as LatticeError).indeterminate ? "unknown" : "failed");
          return;
        }
        await this.#cluster.advance(retryMs);
      }
    }
  }

  /** Retries failed work, again and again. */
  async #operate(): Promise<void> {
    while (!this.#isOver) {
      await this.#cluster.advance(retryMs);
      const nodes = this.#cluster.nodes.filter(({ isRunning }) => isRunning);
      const retries = nodes.flatMap((node) =>
        node.failedSends().map(({ sender, id, input, code }) => {
          // `onExpire` has no input, but its key is named after its job.
          const name = (input as { tag?: string } | undefined)?.tag ?? sender.split("-").at(-1)!;
          this.#redelivered.add(name);
          this.trace(`the operator retries ${name} of ${sender}, after ${code}`);
          const retry = node.redeliver(sender, id);
          // The node may crash before it answers.
          return Promise.race([retry.catch(() => undefined), this.#cluster.advance(retryMs)]);
        }),
      );
      await Promise.all(retries);
    }
  }

  async #strike({ type, job, afterMs, ledger, forMs }: Fault): Promise<void> {
    const cluster = this.#cluster;
    const from = this.#begun.length;
    const aim = (): Job | undefined =>
      this.#begun.slice(from).find(({ name }) => name === (job ?? name));
    await cluster.time.run({
      condition: () => aim() !== undefined,
      untilAt: cluster.time.now + aimMs,
    });
    await cluster.advance(afterMs);
    const [name, key] =
      ledger === undefined ? (["desk", aim()?.key ?? "w"] as const) : (["ledger", ledger] as const);
    const node = this.#primaryOf(name, key);
    this.trace(`FAULT: ${type} of ${node}, the primary of ${name}/${key}`);
    if (type === "split")
      cluster.split(
        [node],
        cluster.nodes.map(({ id }) => id).filter((id) => id !== node),
      );
    else cluster[type](node);
    await cluster.advance(forMs);
    this.trace(`FAULT ends: ${node} is back`);
    if (type === "split") cluster.heal();
    else if (type === "pause") cluster.resume(node);
    else await cluster.restart(node);
  }

  #primaryOf(name: "desk" | "ledger", key: string): string {
    try {
      return this.#cluster.primaryOf(name, key);
    } catch {
      // The key has no primary since the last fault.
      return "node-1";
    }
  }

  /** Reads the effects of all keys. With `pings`, each key must first run a handler. */
  async #read({ pings = false } = {}): Promise<Pick<History, "effects" | "silent">> {
    const { jobs } = this.#program;
    const names = new Set([
      `ledger/${archive}`,
      ...jobs.map(({ caller, key }) => `${caller === "transaction" ? "till" : "desk"}/${key}`),
      ...jobs
        .flatMap(({ steps }) => stepsIn(steps))
        .flatMap((step) =>
          "key" in step ? [`${step.type === "add" ? "ledger" : "desk"}/${step.key}`] : [],
        ),
    ]);
    const silent: string[] = [];
    const read = async (name: string): Promise<Effect[]> => {
      const [functionName, key] = name.split("/") as ["desk", string];
      const handle = this.#cluster.client.get(functionName, key);
      if (pings) await handle.ping().catch(() => silent.push(name));
      const entries = isLease(key)
        ? []
        : await handle.effects().catch(() => (silent.push(name), []));
      return entries.map((entry, index) => ({ ...entry, key: name, place: index + 1 }));
    };
    const effects = (await Promise.all([...names].map(read))).flat();
    return { effects, silent: [...new Set(silent)] };
  }
}
