/** Cold keys with an index and its excerpts. One has a long table, and a commit after its image. */
import { existsSync } from "node:fs";
import path from "node:path";
import { crdt, defineFunction } from "latticework";
import { patienceMs } from "../../../../scripts/cluster/patience.ts";
import { until } from "../../../../scripts/cluster/until.ts";
import type { LatticeNode } from "../../../../src/node/lattice-node.ts";

const room = defineFunction({
  state: { said: crdt.counter(), messages: crdt.table<string>() },
  index: { said: (state) => state.said.value },
  handlers: {
    say({ state: { said, messages } }, count: number): void {
      said.add(count);
      for (let left = count; left > 0; left -= 1)
        messages.set(messages.size, `message ${messages.size}`.padEnd(2_000));
    },
  },
  queries: { read: ({ state }, at: number) => state.messages.get(at)?.trimEnd() },
});

export const functionsThat = () => ({ room });

export const roomOf = ([node]: readonly LatticeNode[], key: string) =>
  node!.get<typeof room>("room", key).with({ timeoutMs: patienceMs });

export async function fill(nodes: readonly LatticeNode[]): Promise<void> {
  await roomOf(nodes, "short").say(2);
  await roomOf(nodes, "long").say(100);
  await until("the rooms are cold, and have excerpts", patienceMs, () => {
    const replicas = nodes.flatMap(({ parts }) => [...parts.partitions.held()]);
    for (const [, replica] of replicas) {
      replica.pack(Infinity, () => false);
      replica.evict(Infinity);
    }
    return nodes.every(({ parts }) =>
      existsSync(path.join(parts.foundation.disk!.path, "excerpts")),
    );
  });
  await roomOf(nodes, "long").say(1);
}
