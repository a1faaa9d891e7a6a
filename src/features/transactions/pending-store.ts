/** The store of calls within transactions. They see their attempt's commits, and nobody else does. */
import type { OwnAcks } from "../../model/acks.ts";
import { assert } from "../../model/assert.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Confirmation, Confirmed, Store } from "../../runtime/turns/ports.ts";
import type { StateCommit } from "../../state/commit.ts";
import { endOfIntent, hasIntent } from "../../state/envelope/ledger.ts";
import type { LockedKey } from "./locked-key.ts";
import type { Places } from "./places.ts";

/** Nothing waits for copies here, because the attempt confirms all its keys at its end. */
const atOnce: Confirmation = { type: "ok", copies: 1, synced: false, degraded: false };

export function pendingStore(runtime: Runtime, places: Places): Store {
  const { store, turns } = runtime;
  const keyOf = (name: string) => turns.queues.get(name)?.exclusiveLock as LockedKey | undefined;
  const keep = (commits: readonly StateCommit[], acks: OwnAcks, turn: Confirmed): void => {
    for (const made of commits) {
      const commit = made.withOperations([...made.operations, endOfIntent]);
      const key = keyOf(commit.entity)!;
      key.add(commit);
      key.owner.count(commit, acks);
    }
    turn.confirmed(atOnce);
  };
  return {
    open: (address) => {
      const open = places.open(address);
      assert(!hasIntent(open.entity), "T3: no call of a transaction passes an intent");
      return keyOf(address.name)?.withCommits(open) ?? open;
    },
    commit: (_, commit, acks, turn) => keep([commit], acks, turn),
    commitAll: (_, commits, acks, turn) => keep(commits, acks, turn),
    confirm: (_address, _acks, turn) => turn.confirmed(atOnce),
    confirmTerm: (_address, _acks, turn) => turn.confirmed(atOnce),
    openCopy: () => undefined,
    hasSeen: () => true,
    logPositionOf: () => undefined,
    standingOf: () => undefined,
    writesDisks: (address) => store.writesDisks(address),
    remembersMore: true,
    hybridTime: (now) => store.hybridTime(now),
    timeAt: (now) => store.timeAt(now),
  };
}
