/** Broadcasts: `ctx.broadcast`, and the listeners of `handle.broadcasts()`. Nothing is stored. */
import { broadcastsOperation } from "../../model/readings.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import { broadcastMember, isFarewell } from "./context.ts";
import { Listeners } from "./listeners.ts";

export const broadcastFeature = (runtime: Runtime) => {
  const listeners = new Listeners(runtime);
  return {
    context: { broadcast: broadcastMember(runtime.values, listeners) },
    ifUsed: {
      by: ({ definition }) => typeof definition.mayListen === "function",
      beforeCommit: (turn) => {
        if (isFarewell(turn, turn.draft!)) listeners.judge(turn.request.address.name);
      },
    },
    // Listeners use watch messages, so this feature must come before `watch`, which takes all the
    // rest.
    onMessage: (client, message) => {
      if (message.type === "unwatch") listeners.remove(client.link, message.id);
      if (message.type !== "watch" || message.field !== broadcastsOperation) return false;
      listeners.add(client, message);
      return true;
    },
    onConnection: ({ link }, event) => {
      if (event === "closed") listeners.linkClosed(link);
    },
    onPartition: (partition) => listeners.partitionChanged(partition),
    status: () => ({ watches: listeners.count }),
  } satisfies Hooks;
};
