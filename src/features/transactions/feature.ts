/** Transactions: a handler with all that it calls, `transaction(run)`, and `ctx.transact` within a tag. */
import { LatticeError } from "../../model/error.ts";
import type { Feature } from "../../runtime/feature.ts";
import { answering } from "../../runtime/operations.ts";
import { hasIntent } from "../../state/envelope/ledger.ts";
import { Coordinator } from "./coordinator.ts";
import { hasHeld } from "./followed-changes.ts";
import { keyOperation } from "./led-keys.ts";
import * as messages from "./messages.ts";
import { hasOutage } from "./outages.ts";
import { serveRemoteCalls } from "./remote-call.ts";
import { transactMember } from "./transact.ts";

export const transactionsFeature: Feature = (runtime) => {
  const coordinator = new Coordinator(runtime);
  const { branches, commitment, sweeper, places } = coordinator;
  return {
    transactor: coordinator,
    context: { transact: transactMember(runtime, coordinator.joinedKeys) },
    operations: {
      [messages.callOperation]: serveRemoteCalls(coordinator),
      [messages.applyOperation]: keyOperation(runtime, (key, id) => coordinator.apply(key, id)),
      [messages.outcomeOperation]: keyOperation(runtime, (key, id) =>
        coordinator.verdictOn(key, id),
      ),
      ...answering(messages.stepRequest, ({ input: [from, step] }) => {
        // Each end finds its detour by itself. An answer without one would be lost, and its sender would wait in vain.
        if (!runtime.requests.reaches(from))
          throw new LatticeError("unavailable", `${runtime.self} has no way back to ${from}`);
        commitment.receive(from, step);
        return null;
      }),
      ...answering(messages.loadRequest, ({ input }) => branches.get(input)?.load ?? null),
      ...answering(messages.followedRequest, ({ input }) => hasHeld(coordinator, ...input)),
      ...answering(messages.undoRequest, ({ input: [id, paths] }) =>
        branches.change(id, (branch) => branch.undo(paths)),
      ),
      ...answering(messages.abandonRequest, ({ input: [id, paths] }) =>
        branches.change(id, (branch) => branch.abandon(paths)),
      ),
      ...answering(messages.releaseRequest, ({ input: [id, paths] }) =>
        branches.change(id, (branch) => branch.sleep(paths)),
      ),
      ...answering(
        messages.reportRequest,
        ({ input: [id, report] }) => coordinator.running.get(id)?.hear(report) ?? false,
      ),
    },
    // An intent is applied to the state on which it was made, where that can be helped.
    holdsMerge: (entity) =>
      hasIntent(entity) || places.find(entity.name)?.places[0]?.share.isStored === true,
    onCommit: (partition, entity, cause) => {
      if (cause === "fork") return;
      sweeper.committed(entity);
      coordinator.changes.committed(partition, entity);
    },
    onPartition: (partition, leads) => sweeper.partitionChanged(partition, leads),
    onNode: (event) => {
      if (event.type === "unlinked") commitment.lost(event.node);
    },
    // Intents and decisions move with their partitions, so a leaving node need not wait for them.
    pendingWork: (goal) =>
      (goal === "leave" ? branches.count === 0 && places.mayLeave : sweeper.isIdle)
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
