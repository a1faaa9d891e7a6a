/** Three nodes on virtual time, and the load balancer and the slow link in front of them. */
import { crdt, defineFunction, transaction } from "../../../src/entry/main.ts";
import { answerClient } from "../../../src/gateway/client-route.ts";
import { AbandonedCallLimiter } from "../../../src/gateway/abandoned-call-limiter.ts";
import type { Principal } from "../../../src/model/principal.ts";
import { checkNodeOptions } from "../../../src/node/options.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

export interface Job {
  readonly ms?: number;
  readonly ends?: "refusing" | "throwing";
  readonly resultBytes?: number;
  readonly photo?: Uint8Array;
}

interface Context {
  fail(code: "failed_precondition", message: string): never;
}

const guest: Principal = { id: "", grants: [{ may: ["call", "query", "list"] }] };
export const hosts = ["a", "b", "c"] as const;

export async function startGrid() {
  const cluster = new VirtualCluster();
  let runCount = 0;
  async function work(ctx: Context, { ms = 0, ends, resultBytes }: Job) {
    const run = ++runCount;
    await new Promise<void>((done) => cluster.time.timers.after(ms, done));
    if (ends === "refusing") ctx.fail("failed_precondition", "declined");
    if (ends === "throwing") throw new Error("the bank is closed");
    return resultBytes === undefined ? run : new Uint8Array(resultBytes);
  }
  const ledger = defineFunction({
    state: { total: crdt.counter() },
    handlers: { work, add: (ctx) => ctx.state.total.add(1) },
    queries: { read: work },
  });
  const desk = defineFunction({ handlers: { work: transaction(work) }, queries: { read: work } });
  const given = { ledger, desk };
  const { functions } = checkNodeOptions({ functions: given, listen: { port: 7400 } });
  await cluster.form(hosts, { functions, partitionCount: 8 });
  const limiter = new AbandonedCallLimiter(cluster.time.clock);

  /** Answers like a node behind a proxy that passes on only whole answers. */
  async function ask(host: string, body: Uint8Array, principal = guest) {
    const { node, platform } = cluster.nodes.get(host)!;
    const http = { method: "POST", headers: {}, readBody: () => Promise.resolve(body) };
    const answer = await answerClient(node, { http, principal } as never, limiter, platform.timers);
    if (answer.body instanceof Uint8Array) return { ...answer, body: answer.body.slice() };
    let text = "";
    for await (const part of answer.body) text += part;
    return { ...answer, body: new TextEncoder().encode(text) };
  }

  return {
    given,
    cluster,
    ask,
    /** Returns how often users' code has run since the last time. */
    takeRunCount: (): number => {
      const count = runCount;
      runCount = 0;
      return count;
    },
  };
}

/** One direction of a link, which all transfers share equally. */
export class Link {
  /** The bytes that have crossed it. */
  bytes = 0;
  readonly #bytesPerMs: number;
  readonly #transfers = new Set<{ left: number; readonly signal: AbortSignal; done(): void }>();

  constructor(kilobitsPerSecond: number) {
    this.#bytesPerMs = kilobitsPerSecond / 8;
  }

  carry(bytes: number, signal: AbortSignal): Promise<void> {
    if (this.#bytesPerMs === Infinity) return Promise.resolve();
    return new Promise((done) => this.#transfers.add({ left: bytes, signal, done }));
  }

  pass(ms: number): void {
    for (const one of this.#transfers) if (one.signal.aborted) this.#transfers.delete(one);
    const share = (ms * this.#bytesPerMs) / this.#transfers.size;
    for (const one of this.#transfers) {
      this.bytes += Math.min(share, one.left);
      if ((one.left -= share) > 0) continue;
      this.#transfers.delete(one);
      one.done();
    }
  }
}
