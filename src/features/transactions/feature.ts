/** Transactions: a handler with all that it calls, `transaction(run)`, and `ctx.transact` within a tag. */
import type { Feature } from "../../runtime/feature.ts";
import { answering } from "../../runtime/operations.ts";
import { hasIntent } from "../../state/envelope/ledger.ts";
import { Coordinator } from "./coordinator.ts";
import { keyOperation } from "./led-keys.ts";
import * as messages from "./messages.ts";
import { hasOutage } from "./outages.ts";
import { serveRemoteCalls } from "./remote-call.ts";
import { Sweeper } from "./sweeper.ts";
import { transactMember } from "./transact.ts";

export const transactionsFeature: Feature = (runtime) => {
  const sweeper = new Sweeper(runtime);
  const { branches, intents, decisions } = sweeper;
  const coordinator = new Coordinator(runtime, branches, decisions);
  return {
    transactor: coordinator,
    context: { transact: transactMember(runtime, coordinator.joinedKeys) },
    operations: {
      [messages.callOperation]: serveRemoteCalls(coordinator),
      [messages.applyOperation]: keyOperation(runtime, (key, id) => intents.end(key, id, "apply")),
      [messages.outcomeOperation]: keyOperation(runtime, (key, id) =>
        coordinator.isAborted(key, id),
      ),
      ...answering(messages.prepareRequest, ({ input }) => branches.prepare(input)),
      ...answering(messages.undoRequest, ({ input: [id, paths] }) =>
        branches.change(id, (branch) => branch.undo(paths)),
      ),
      ...answering(messages.abandonRequest, ({ input: [id, paths] }) =>
        branches.change(id, (branch) => branch.abandon(paths)),
      ),
      ...answering(messages.releaseRequest, ({ input: [id, paths] }) =>
        branches.change(id, (branch) => branch.sleep(paths)),
      ),
      ...answering(messages.dropRequest, ({ input }) => {
        branches.drop(input);
        return null;
      }),
      ...answering(messages.abortRequest, ({ input }) => {
        branches.abort(input);
        return null;
      }),
      ...answering(
        messages.reportRequest,
        ({ input: [id, report] }) => coordinator.running.get(id)?.hear(report) ?? false,
      ),
    },
    // An intent is applied to the state on which it was made, where that can be helped.
    holdsMerge: hasIntent,
    onCommit: (partition, entity, cause) => {
      if (cause === "fork") return;
      sweeper.committed(entity);
      coordinator.changes.committed(partition, entity);
    },
    onPartition: () => sweeper.partitionChanged(),
    // Intents and decisions move with their partitions, so a leaving node need not wait for them.
    pendingWork: (goal) =>
      (goal === "leave" ? branches.count === 0 : sweeper.isIdle)
        ? undefined
        : "finishes transactions",
    status: () => {
      const { stuck } = sweeper;
      const advice = "bring back the nodes that are down; they then finish by themselves";
      return {
        ...(stuck && { stuckTransactions: { ...stuck, advice } }),
        ...(hasOutage(runtime) && { mayLoseDecisions: true }),
      };
    },
  };
};
