/**
 * Watches: sends a subscriber a key's state or a query's result, followed by updates as it changes.
 */
import type { Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import { WatchServer } from "./watch-server.ts";

export const watchFeature = (runtime: Runtime) => {
  const server = new WatchServer(runtime);
  return {
    server,
    onMessage: (client, message) => {
      if (message.type === "watch") server.watch(client, message);
      else if (message.type === "unwatch") server.unwatch(client.link, message.id);
      else if (message.type === "sync") server.sync(client.link, message);
      else return false;
      return true;
    },
    onConnection: ({ link }, event) => {
      if (event === "drained") server.drained(link);
      else server.linkClosed(link);
    },
    onCommit: (_, { name }, cause) => {
      if (cause !== "takeover") server.changed(name);
    },
    // Watchers resubscribe immediately, and so reach the current primary and code.
    onPartition: (partition) => server.partitionEnded(partition),
    status: () => ({ watches: server.count }),
  } satisfies Hooks & { server: WatchServer };
};
