/** A sink with more rejected messages than its queue holds. Never edit it, nor its folders. */
import { defineFunction } from "latticework";
import { defineSink } from "latticework/connectors";
import { patienceMs } from "../../../../scripts/cluster/patience.ts";
import { until } from "../../../../scripts/cluster/until.ts";
import type { LatticeNode } from "../../../../src/node/lattice-node.ts";

export const messages = ["a", "b"].map((letter) => letter.repeat(470_000));

/** @param isOpen whether the folders are being read, so that the receiver takes the messages */
export function functionsThat({ isOpen }: { readonly isOpen: boolean }, taken: unknown[] = []) {
  const out = defineSink<string>({
    to: {
      publish: ({ data }) => Promise.resolve(isOpen ? void taken.push(data) : { rejected: "no" }),
    },
  });
  const shop = defineFunction({
    state: {},
    handlers: { tell: (ctx, at: number) => ctx.send(out, "a").put(messages[at]!) },
  });
  return { out, shop };
}

type Known = ReturnType<typeof functionsThat>;

export function sinkOf([node]: readonly LatticeNode[]) {
  return node!.get<Known["out"]>("out", "a").with({ timeoutMs: patienceMs });
}

export async function fill(nodes: readonly LatticeNode[]): Promise<void> {
  for (const at of messages.keys()) {
    await nodes[0]!.get<Known["shop"]>("shop", "1").tell(at);
    await until(
      "it is set aside",
      patienceMs,
      async () => (await sinkOf(nodes).status()).setAside === at + 1,
    );
  }
}
