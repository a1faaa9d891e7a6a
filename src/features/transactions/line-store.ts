/**
 * The store of roots. They see the changes that wait for their key, so their refusals and their answers
 * from call records must wait behind those too (rule T13). Their own commits go through `root-commit.ts`.
 */
import type { Commitment } from "../../commitment/commitment.ts";
import type { OwnAcks } from "../../model/acks.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import type { Confirmed, Store } from "../../runtime/turns/ports.ts";
import type { StateCommit } from "../../state/commit.ts";
import type { Places } from "./places.ts";

export function lineStore(runtime: Runtime, { shares }: Commitment, places: Places): Store {
  const { store, self, registry } = runtime;
  /** Puts a commit, or an answer alone, into its key's line. Returns false if the key has none. */
  const wait = (address: EntityAddress, commits: StateCommit[], acks: OwnAcks, turn: Confirmed) => {
    if (places.find(address.name) === undefined) return false;
    const { entity, writer, leadership } = places.open(address);
    const share = shares.begin("", address, leadership, self);
    share.waiter = turn;
    share.acks = acks;
    const made = { commits, incarnation: entity.incarnation, sequence: entity.sequenceOf(writer) };
    const { functionName } = address;
    const code = registry.has(functionName) ? registry.find(functionName) : undefined;
    places.add(share, address, made, code);
    shares.decide(share, [], []);
    return true;
  };
  return {
    open: (address) => {
      const open = store.open(address);
      return open && places.withLine(address, open);
    },
    commit: (address, commit, acks, turn) => {
      if (!wait(address, [commit], acks, turn)) store.commit(address, commit, acks, turn);
    },
    confirm: (address, acks, turn) => {
      if (!wait(address, [], acks, turn)) store.confirm(address, acks, turn);
    },
    confirmTerm: (address, acks, turn) => {
      if (!wait(address, [], acks, turn)) store.confirmTerm(address, acks, turn);
    },
    commitAll: (address, commits, acks, turn) => store.commitAll(address, commits, acks, turn),
    openCopy: (address, seen) => store.openCopy(address, seen),
    hasSeen: (address, seen) => store.hasSeen(address, seen),
    logPositionOf: (address) => store.logPositionOf(address),
    standingOf: (address) => store.standingOf(address),
    writesDisks: (address) => store.writesDisks(address),
    readsDurably: (address) => store.readsDurably!(address),
    isKept: (address) => store.isKept!(address),
    wasKept: (address) => store.wasKept!(address),
    blockingDisks: (address) => store.blockingDisks!(address),
    isLeased: (address, at) => store.isLeased!(address, at),
    hybridTime: (now) => store.hybridTime(now),
    timeAt: (now) => store.timeAt(now),
    get remembersMore() {
      return store.remembersMore;
    },
    get retryFill() {
      return store.retryFill ?? 0;
    },
  };
}
