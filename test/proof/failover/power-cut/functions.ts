/**
 * The function of `power-cut`: deeds with consequences, each written down under the name of its call, so
 * that one that is lost or counts twice can be told. A consequence is a call that the deed awaits or sends,
 * or a timer that it sets.
 */
import { crdt, defineFunction } from "latticework";

export interface Deed {
  /** Of the call. */
  readonly name: string;
  readonly consequence: "none" | "awaited" | "sent" | "timer";
  /** The entity of what is awaited or sent. */
  readonly at: string;
}

/** Due while the deed is young, and often while nobody runs. */
const timerMs = 2_000;

export const deed = defineFunction({
  description: "Remembers deeds and their consequences.",
  // What is remembered is compared exactly, so no call may agree to degraded service.
  whenSplit: "refuse",
  // Longer than the whole cluster is away.
  deadlineMs: 300_000,
  state: {
    filled: crdt.counter(),
    deeds: crdt.map(crdt.counter()),
    consequences: crdt.map(crdt.counter()),
  },
  handlers: {
    /** Called once for every entity, so that there is something to keep. */
    fill(ctx): void {
      ctx.state.filled.add(1);
    },
    async act(ctx, { name, consequence, at }: Deed): Promise<void> {
      if (consequence === "awaited") await ctx.get(deed, at).follow(name);
      ctx.state.deeds.at(name).add(1);
      if (consequence === "sent") ctx.send(deed, at).follow(name);
      if (consequence === "timer") ctx.schedule("follow", { inMs: timerMs }, name);
    },
    follow(ctx, name: string): void {
      ctx.state.consequences.at(name).add(1);
    },
  },
  queries: {
    filled: ({ state }) => state.filled.value,
    read: ({ state }) => ({
      deeds: Object.fromEntries(state.deeds.entries()),
      consequences: Object.fromEntries(state.consequences.entries()),
    }),
  },
});

export const functions = { deed };
export type Functions = typeof functions;
