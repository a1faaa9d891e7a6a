/** A waiting task whose records have an order, a cause and buffers. Never edit it, nor its folders. */
import { crdt, defineFunction, internal, type TaskEnd } from "latticework";
import { patienceMs } from "../../../../scripts/cluster/patience.ts";
import { until } from "../../../../scripts/cluster/until.ts";
import type { LatticeNode } from "../../../../src/node/lattice-node.ts";

/** @param isOpen whether the folders are being read, so that no step may run */
export function functionsThat({ isOpen }: { readonly isOpen: boolean }) {
  const job = defineFunction({
    state: { end: crdt.register("") },
    tasks: {
      async work(task) {
        const order: number[] = [];
        const sleep = (ms: number) => task.sleep(`${ms}`, isOpen ? 0 : ms);
        await Promise.all([600, 0, 300].map((ms) => sleep(ms).then(() => order.push(ms))));
        const bytes = await task.step("bytes", () =>
          isOpen ? [] : [Uint8Array.of(1), Buffer.from("größer")],
        );
        const declined = Object.assign(new Error("declined", { cause: new Error("expired") }), {
          name: "CardError",
          status: 402,
        });
        const cause = await task
          .step("charge", () => (isOpen ? null : Promise.reject(declined)), { attempts: 1 })
          .catch((error: unknown) => (error as Error).cause as typeof declined);
        await task.waitFor("go");
        return [order, bytes, cause, cause?.status, cause?.cause].map(String).join("; ");
      },
    },
    handlers: {
      start: (ctx) => ctx.start("work", null, { id: "one", onEnd: "save" }),
      notify: (ctx) => ctx.notify("one", "go"),
      save: internal((ctx, { result, status }: TaskEnd<string>) =>
        ctx.state.end.set(result ?? status),
      ),
    },
    queries: { step: (ctx) => ctx.tasks()[0]?.step, end: (ctx) => ctx.state.end.value },
  });
  return { job };
}

export function jobOf([node]: readonly LatticeNode[]) {
  type Job = ReturnType<typeof functionsThat>["job"];
  return node!.get<Job>("job", "one").with({ timeoutMs: patienceMs });
}

export async function fill(nodes: readonly LatticeNode[]): Promise<void> {
  const job = jobOf(nodes);
  await job.start();
  await until("the task waits", patienceMs, async () => (await job.step()) === "go");
}
