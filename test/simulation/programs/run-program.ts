/** Runs a program on a test cluster, as its clients, its faults and its operator. */
import type * as main from "latticework";
import type { LatticeError } from "latticework";
import type * as testing from "latticework/testing";
import { archive, deadlineMs, functionsOf, textOf, type World } from "./functions.ts";
import { unfinished, type Claim, type Effect, type History } from "./judge.ts";
import { isLease, partsOf, stepsIn, type Fault, type Job, type Program } from "./program.ts";

/** The package under test. */
export type Product = typeof main & typeof testing;
type Cluster = testing.TestCluster<ReturnType<typeof functionsOf>>;

/** After the last fault, all work must succeed within this time. */
const patienceMs = 180_000;
/** How long clients and the operator wait before they retry. */
const retryMs = 1_500;
/** A fault is left out if its job begins no run within this time. */
const aimMs = 4_500;
/** Without faults, a key that a handler polls must take a client's change within this time. */
const gateMs = 1_000;
const partitions = 8;

export async function runProgram(
  product: Product,
  program: Program,
): Promise<{ history: History; trace: string[] }> {
  const stage = new Stage(program);
  const functions = functionsOf(product, program, stage);
  const cluster = await product.createTestCluster({ functions, seed: program.seed, partitions });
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
  readonly tallied: Claim[] = [];
  readonly callIds: World["callIds"] = [];
  readonly refused = new Set<string>();
  readonly #silent = new Set<string>();
  readonly #replies = new Map<string, readonly Claim[] | "failed">();
  /** The jobs in the order in which their runs began. */
  readonly #begun: Job[] = [];
  /** The calls that nodes have made in place of a client. */
  readonly #ownCalls: { readonly node: string; fail(): void }[] = [];
  readonly #program: Program;
  #cluster!: Cluster;
  /** The node that a split has cut off. */
  #cutOff: string | undefined;
  #isOver = false;

  constructor(program: Program) {
    this.#program = program;
  }

  now(): number {
    return this.#cluster.time.exactWallNow - this.startAt;
  }

  sleep(ms: number): Promise<void> {
    return this.#cluster.advance(ms);
  }

  trace(line: string): void {
    if (!this.#isOver) this.lines.push(`${this.now().toFixed(1).padStart(8)} ${line}`);
  }

  began(tag: string): void {
    this.#begun.push(...this.#program.jobs.filter(({ name }) => name === tag));
  }

  async play(cluster: Cluster): Promise<History> {
    this.#cluster = cluster;
    this.startAt = Math.ceil(cluster.time.exactWallNow);
    const { jobs, faults } = this.#program;
    const gates = jobs
      .flatMap(({ steps }) => stepsIn(steps))
      .filter((step) => step.type === "poll");
    const callers = [
      ...jobs.map((job) => this.#begin(job)),
      ...gates.map(({ key, opensAt }) => this.#open(key, opensAt)),
    ];
    let callerCount = callers.length;
    for (const caller of callers) void caller.then(() => (callerCount -= 1));
    const operator = this.#operate();
    for (const fault of faults) await this.#strike(fault);
    const untilAt = this.now() + patienceMs;
    for (let waitMs = 500; this.now() < untilAt; waitMs *= 1.3) {
      await cluster.advance(waitMs);
      if (callerCount === 0 && unfinished(this.#program, await this.#read()).length === 0) break;
    }
    // What is still under way gets the time to have an effect too many.
    await cluster.settled().catch((error: unknown) => this.trace(textOf(error)));
    this.end();
    await Promise.all([...callers, operator]);
    const effects = await this.#read({ isLast: true });
    const { tallied, callIds, refused } = this;
    return {
      effects,
      tallied,
      callIds,
      refused,
      replies: this.#replies,
      silent: [...this.#silent],
    };
  }

  /** Makes the clients and the operator stop retrying. */
  end(): void {
    this.#isOver = true;
  }

  async #begin({ name, caller, key: target, startAt }: Job): Promise<void> {
    const cluster = this.#cluster;
    const [functionName, key] = partsOf(target) as ["desk", string];
    // Timers and expiry are set ahead, so that they are due on time.
    if (caller !== "timer" && caller !== "onExpire") await cluster.advance(startAt);
    const options = {
      timeoutMs: 2 * deadlineMs,
      ...(caller !== "client" && { idempotencyKey: name }),
    };
    const job = { name, caller, key: target, startAt };
    const call = async (): Promise<void> => {
      if (caller === "send" || caller === "event")
        await cluster.client.get("origin", name).with(options).begin(job);
      else if (caller === "timer" || caller === "onExpire" || caller === "task")
        await cluster.client.get("desk", key).with(options).begin(job);
      else {
        // A kiosk is called where it has no majority, if there is such a place.
        const cutOff = target.startsWith("kiosk/") ? this.#cutOff : undefined;
        const handle =
          cutOff === undefined
            ? cluster.client.get(functionName, key)
            : cluster.node(cutOff).get(functionName, key);
        const reply = handle.with(options).run({ tag: name });
        const { report } = await (cutOff === undefined
          ? reply
          : this.#unlessCrashed(cutOff, reply));
        this.#replies.set(name, report);
      }
    };
    await this.#insist(name, call, (error) => {
      if (caller === "client" && !error.indeterminate) this.#replies.set(name, "failed");
      return caller !== "client";
    });
  }

  /** Fails a node's own call if that node crashes, because nothing else would ever settle it. */
  #unlessCrashed<T>(node: string, call: PromiseLike<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const error = Object.assign(new Error(`${node} has crashed`), { indeterminate: true });
      this.#ownCalls.push({ node, fail: () => reject(error) });
      call.then(resolve, reject);
    });
  }

  /** Changes a key that a handler polls. */
  async #open(gate: string, opensAt: number): Promise<void> {
    await this.sleep(opensAt);
    const handle = this.#cluster.client.get("ledger", partsOf(gate)[1]).with({ timeoutMs: gateMs });
    const open = () => handle.keep({ tag: gate, stamp: 0, value: null, callId: null });
    await this.#insist(gate, open, () => {
      if (this.#program.faults.length === 0) this.#silent.add(gate);
      return true;
    });
  }

  /** Repeats a client's call until it succeeds, for as long as it `goesOn` after each error. */
  async #insist(
    name: string,
    call: () => Promise<unknown>,
    goesOn: (error: LatticeError) => boolean,
  ): Promise<void> {
    while (!this.#isOver) {
      try {
        await call();
        return;
      } catch (error) {
        this.trace(`the client of ${name} gets ${textOf(error)}`);
        if (!goesOn(error as LatticeError)) return;
        await this.sleep(retryMs);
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
          const name = (input as { tag?: string } | undefined)?.tag ?? "onExpire";
          this.trace(`the operator retries ${name} of ${sender}, after ${code}`);
          const retry = node.redeliver(sender, id);
          // The node may crash before it answers.
          return Promise.race([retry.catch(() => undefined), this.#cluster.advance(retryMs)]);
        }),
      );
      await Promise.all(retries);
    }
  }

  async #strike({ type, job, afterMs, key, forMs }: Fault): Promise<void> {
    const cluster = this.#cluster;
    // The nodes have no disks, so a crash could lose data until every key has all its copies again.
    const untilAt = this.now() + patienceMs;
    while (!this.#hasAllCopies() && this.now() < untilAt) await cluster.advance(50);
    const from = this.#begun.length;
    const aim = (): Job | undefined =>
      this.#begun.slice(from).find(({ name }) => name === (job ?? name));
    await cluster.time.run({
      condition: () => aim() !== undefined,
      untilAt: cluster.time.now + aimMs,
    });
    const aimed = aim();
    if (aimed === undefined) return;
    await cluster.advance(afterMs);
    const target = key ?? aimed.key;
    const node = this.#primaryOf(target);
    this.trace(`FAULT: ${type} of ${node}, the primary of ${target}`);
    if (type === "split") {
      this.#cutOff = node;
      cluster.split(
        [node],
        cluster.nodes.map(({ id }) => id).filter((id) => id !== node),
      );
    } else cluster[type](node);
    if (type === "crash") for (const call of this.#ownCalls) if (call.node === node) call.fail();
    await cluster.advance(forMs);
    this.trace(`FAULT ends: ${node} is back`);
    this.#cutOff = undefined;
    if (type === "split") cluster.heal();
    else if (type === "pause") cluster.resume(node);
    else await cluster.restart(node);
  }

  #hasAllCopies(): boolean {
    const statuses = this.#cluster.nodes.map((node) => node.status());
    return (
      statuses.flatMap(({ primaries }) => primaries).length === partitions &&
      statuses.every(
        ({ copies, underReplicated, forkedCommits }) =>
          copies === partitions && underReplicated.length === 0 && forkedCommits === 0,
      )
    );
  }

  #primaryOf(target: string): string {
    try {
      return this.#cluster.primaryOf(...(partsOf(target) as ["desk", string]));
    } catch {
      // The key has no primary since the last fault.
      return "node-1";
    }
  }

  /** Reads the effects of all keys. The last time, each key must first run a handler. */
  async #read({ isLast = false } = {}): Promise<Effect[]> {
    const { jobs } = this.#program;
    const steps = jobs.flatMap((job) => stepsIn(job.steps)).filter(({ type }) => type !== "poll");
    // A clerk keeps its effect on the ledger of its own name.
    const targets = [...jobs, ...steps].flatMap((one) =>
      "key" in one ? [one.key.replace("clerk/", "ledger/")] : [],
    );
    const read = async (target: string): Promise<Effect[]> => {
      const handle = this.#cluster.client.get(...(partsOf(target) as ["desk", string]));
      try {
        if (isLast) await handle.peek();
        const entries = isLease(target) ? [] : await handle.effects();
        return entries.map((entry, index) => ({ ...entry, key: target, place: index + 1 }));
      } catch {
        if (isLast) this.#silent.add(target);
        return [];
      }
    };
    return (await Promise.all([...new Set([archive, ...targets])].map(read))).flat();
  }
}
