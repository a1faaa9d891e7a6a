/**
 * Watches: sends a subscriber a key's state or a query's result, followed by updates as it changes.
 */
import type { NodeId, PartitionId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import { answering } from "../../runtime/operations.ts";
import { syncTimeoutMs } from "../../wire/messages.ts";
import { openChangesFeature } from "../transactions/open-changes.ts";
import { anyPartition } from "./subscriptions/watchers.ts";
import { EarlyAnswers } from "./tracking/early-answers.ts";
import { Interests } from "./tracking/interests.ts";
import { KeyInterests } from "./tracking/key-interests.ts";
import { NestedQueries } from "./tracking/nested-queries.ts";
import {
  changedOperation,
  heldOperation,
  owedOperation,
  releaseOperation,
  reportOperation,
  reusedOperation,
  reuseOperation,
} from "./tracking/requests.ts";
import { reusingCalls } from "./tracking/reusing-calls.ts";
import { servesDegraded } from "./confirm-primary.ts";
import { WatchServer } from "./watch-server.ts";
import { forgetPrincipalReads } from "./watcher-metadata.ts";

export const watchFeature = (runtime: Runtime) => {
  const server = new WatchServer(runtime);
  const { tracked } = server;
  const interests = new Interests(runtime);
  const keys = new KeyInterests(runtime, interests);
  const nested = new NestedQueries(runtime, interests, server.tag);
  const early = new EarlyAnswers(runtime);
  /** The partitions in which this node may have served tracked reads. */
  const served = new Set<PartitionId>();
  interests.beforeCatchUp(() => early.announced());
  const { changes } = runtime.use(openChangesFeature);
  interests.beforeCatchUp(() =>
    changes.whenOver(
      changes.where((name) => keys.isRead(name)),
      syncTimeoutMs,
    ),
  );
  const owedTo = (host: NodeId) => ({
    ...interests.reportFor(host),
    isDegraded: servesDegraded(runtime),
  });
  return {
    server,
    interests,
    nested,
    watchedCalls: reusingCalls(runtime, nested),
    operations: {
      ...answering(reportOperation, ({ input }) => tracked.receive(input)),
      ...answering(owedOperation, async ({ input }) => {
        await interests.catchUp();
        interests.fireUntracked(input);
        return owedTo(input);
      }),
      ...answering(changedOperation, async ({ input }) => {
        await interests.catchUp();
        return owedTo(input);
      }),
      ...answering(reuseOperation, ({ input }) => tracked.offer(...input)),
      ...answering(reusedOperation, ({ input }) => nested.endReuse(input)),
      ...answering(heldOperation, ({ input }) => interests.reportFor(input)),
      ...answering(releaseOperation, ({ input }) => {
        interests.release(input);
        return null;
      }),
    },
    admit: (turn, entity) => {
      const { metadata } = turn.request;
      if (metadata.readTag === "") return undefined;
      forgetPrincipalReads(metadata);
      if (!turn.isStateless) keys.read(metadata.readTag, entity);
      return undefined;
    },
    onSettled: (turn, outcome) => {
      keys.settled(turn, outcome);
      early.settled(turn);
    },
    onMessage: (client, message) => {
      if (message.type === "watch") server.watch(client, message);
      else if (message.type === "unwatch") server.unwatch(client.link, message.id);
      else if (message.type === "sync") server.sync(client, message);
      else return false;
      return true;
    },
    onConnection: ({ link }, event) => {
      if (event === "drained") server.drained(link);
      else server.linkClosed(link);
    },
    onCommit: (_, { name }, cause) => {
      if (cause === "takeover") return;
      server.changed(name);
      keys.changed(name);
    },
    // Watchers resubscribe immediately, and so reach the current primary and code.
    onPartition: (partition) => {
      server.partitionEnded(partition);
      if (served.delete(partition)) interests.doubt();
      if (runtime.partitions.isServing(partition)) served.add(partition);
    },
    onNode: (event) => {
      if (event.type === "reloaded") server.partitionEnded(anyPartition);
      if (event.type === "reloaded" || event.type === "clock-set") interests.doubt();
      else if (event.type === "linked" || event.type === "unlinked") {
        tracked.missedChanges.raise(event.node);
        interests.linkChanged(event.node);
      }
    },
    pendingWork: (goal) =>
      (goal === "settle" || goal === "quiesce") && (tracked.isBusy || interests.isBusy)
        ? "updates watched queries"
        : undefined,
    status: () => ({ watches: server.count }),
  } satisfies Hooks & { server: WatchServer; interests: Interests; nested: NestedQueries };
};
