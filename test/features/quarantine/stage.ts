/** A virtual cluster whose handlers can act as if they blocked their node. */
import { defineFunction } from "../../../src/definition/define-function.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import { sendWarning, type Warning } from "../../../src/features/quarantine/warning.ts";
import type { WatchdogWorld } from "../../../src/features/quarantine/watchdog-hooks.ts";
import { checkNodeOptions, type NodeSettings } from "../../../src/node/options.ts";
import type { StallSample, StallWatcher } from "../../../src/platform/stall-monitor.ts";
import type { VirtualMemory } from "../../../src/platform/virtual/virtual-memory.ts";
import type { VirtualNode } from "../../../src/platform/virtual/virtual-node.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

const tickMs = 100;
const memoryBytes = 1e9;

export class Stage {
  readonly cluster = new VirtualCluster();
  /** Hosts whose watchdog has ended their process. */
  readonly exits: string[] = [];
  /** Hosts whose watchdog has loaded the code that warns other nodes. */
  readonly prepared = new Set<string>();
  /** What the handler `run` does in the place of a loop. */
  onRun: (key: string) => void = () => undefined;
  readonly ledger = ledgerWith((key) => {
    this.onRun(key);
  });
  readonly #watchers = new Map<string, StallWatcher>();
  readonly #files = new Map<string, string>();
  readonly #memories = new Map<string, VirtualMemory>();
  readonly #meters = new Map<string, (bytes: number) => void>();
  #threadCount = 0;

  /** Data folders hold nothing but the quarantine. */
  static async form(hosts: readonly string[], changes: Partial<NodeSettings> = {}): Promise<Stage> {
    const stage = new Stage();
    const settings = { ...checkNodeOptions({ functions: {} }), ...changes };
    stage.cluster.featureOptions = (host, platform) => ({
      watchdog: { settings, world: stage.#worldOf(host, platform) },
    });
    await stage.cluster.form(hosts, { functions: { ledger: stage.ledger }, ...changes });
    return stage;
  }

  /** From a node, so that it needs no client. */
  get(host: string, key: string) {
    return this.cluster.node(host).get<Stage["ledger"]>("ledger", key);
  }

  countOn(host: string): number {
    return this.cluster.node(host).status().quarantinedCalls;
  }

  /** Sets the share of its memory that the node uses, and gives it time to notice. */
  useMemory(host: string, share: number): Promise<void> {
    this.#memories.get(host)!.used = share;
    return this.cluster.sleep(1_000);
  }

  isMeasuring(host: string): boolean {
    return this.#meters.has(host);
  }

  /** Acts as if the code that calls this had allocated a share of the node's memory. */
  allocate(host: string, share: number): void {
    this.#meters.get(host)?.(share * memoryBytes);
  }

  watcherOf(host: string): StallWatcher {
    return this.#watchers.get(host)!;
  }

  /**
   * The samples of a stall, on top of the code that calls this.
   * @param heardBy how many nodes answer each warning at once; without it, warnings are really sent
   */
  stall(
    host: string,
    { fromMs = 200, toMs = 500, heardBy = -1, isFillingMemory = false, isOwn = false } = {},
  ): void {
    const runTask: StallSample["runTask"] = (warning, done) => {
      if (heardBy >= 0) done(heardBy);
      else void this.send(warning as Warning);
    };
    const stack = (): string[] => [
      isOwn ? "node_modules/@redis/client/index.js:1:1" : "Object.run (functions.js:7:3)",
      "Receiver.getData (node_modules/ws/lib/receiver.js:1:1)",
      "listOnTimeout (node:internal/timers:1:1)",
    ];
    for (let stalledMs = fromMs; stalledMs <= toMs; stalledMs += tickMs) {
      if (!this.exits.includes(host))
        this.watcherOf(host).stalled({ stalledMs, isFillingMemory, stack, runTask });
    }
  }

  /** As the thread does, which outlives a pause of its node. */
  send(warning: Warning): Promise<number> {
    const name = `thread-${++this.#threadCount}`;
    const { timers, input } = this.cluster.time.node(name);
    return sendWarning(warning, {
      timers,
      transport: this.cluster.network.transportFor(name, input),
    });
  }

  /** The next run of this key blocks its node, which warns the others and never goes on. */
  killsOnce(host: string, key: string, toMs = 7_000): void {
    this.onRun = (running) => {
      if (running !== key) return;
      this.onRun = () => undefined;
      this.stall(host, { toMs });
      this.cluster.crash(host);
    };
  }

  #worldOf(host: string, platform: VirtualNode): WatchdogWorld {
    this.#memories.set(host, platform.memory);
    return {
      monitor: {
        watch: (watcher) => {
          this.#watchers.set(host, watcher);
          return () => undefined;
        },
        onHeartbeat: (listener) => {
          // A real monitor beats in any case, so this is not one of the node's own timers.
          const beat = (): void => {
            timer = platform.input.after(tickMs, beat);
            listener();
          };
          let timer = platform.input.after(tickMs, beat);
          return () => timer.cancel();
        },
        prepareTasks: () => void this.prepared.add(host),
        exit: () => void this.exits.push(host),
      },
      meter: {
        usedBytes: () => platform.memory.share() * memoryBytes,
        measure: (currentOwner, charge) => {
          this.#meters.set(host, (bytes) => charge(currentOwner()!, bytes));
          return () => void this.#meters.delete(host);
        },
      },
      file: {
        read: () => this.#files.get(host),
        write: (text) => void this.#files.set(host, text),
      },
    };
  }
}

/** Another `version` is other code. */
export function ledgerWith(onRun: (key: string) => void, version = 1) {
  const ledger = defineFunction({
    version,
    deadlineMs: 8_000,
    state: { total: crdt.counter() },
    handlers: {
      run(ctx): number {
        onRun(ctx.key);
        ctx.state.total.add(1);
        return ctx.state.total.value;
      },
      /** Makes calls in four rounds, and lets the test act after each. */
      async spread(ctx, countPerRound: number): Promise<void> {
        const calls = [];
        for (let round = 0; round < 4; round++) {
          for (let at = 0; at < countPerRound; at++)
            calls.push(ctx.get(ledger, `k${at % 8}`).add());
          onRun(ctx.key);
        }
        await Promise.all(calls);
      },
      async slowly(ctx): Promise<void> {
        await ctx.sleep(ctx.state.total.value === 0 ? 60_000 : 1);
      },
      add(ctx): void {
        ctx.state.total.add(1);
      },
      plan(ctx, operation: "run" | "slowly"): void {
        ctx.schedule(operation, { inMs: 100 });
      },
      tell(ctx, key: string): void {
        ctx.send(ledger, key).slowly();
      },
    },
    queries: { total: (ctx) => ctx.state.total.value },
  });
  return ledger;
}
