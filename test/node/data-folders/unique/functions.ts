/** The sample of unique values: one is held, and one has just been freed. */
import { crdt, defineFunction } from "latticework";
import type { LatticeNode } from "../../../../src/node/lattice-node.ts";

const user = defineFunction({
  state: { email: crdt.register("") },
  handlers: {
    async take(ctx, email: string) {
      await ctx.claim("email", email);
      ctx.state.email.set(email);
    },
  },
});

export const functionsThat = () => ({ user });

export const userOf = (nodes: readonly LatticeNode[], key: string) =>
  nodes[0]!.get<typeof user>("user", key);

export async function fill(nodes: readonly LatticeNode[]): Promise<void> {
  await userOf(nodes, "ann").take("freed@example.com");
  await userOf(nodes, "ann").take("held@example.com");
}
