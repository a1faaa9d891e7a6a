/** Commits a transaction without intents, where one write is atomic anyway. */
import type { OwnAcks } from "../../model/acks.ts";
import { noop } from "../../model/empty.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Confirmed } from "../../runtime/turns/ports.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { StateCommit } from "../../state/commit.ts";
import { positionsOf } from "./branch.ts";
import type { LockedKey } from "./locked-key.ts";

const nobody: Confirmed = { confirmed: noop };

/** Whether all keys are in the root's partition, or on a node that is alone and so has the only log. */
export function fitsOneCommit(runtime: Runtime, root: Turn, keys: readonly LockedKey[]): boolean {
  if (isOnePartition(root, keys)) return true;
  const { partitions, requests, disk } = runtime;
  const isAlone = ({ address }: Pick<LockedKey, "address">): boolean =>
    partitions.replica(address.partition)?.isSoleOwner === true;
  if (!isAlone(root.request) || !keys.every(isAlone)) return false;
  return requests.peers.length === 0 && disk?.mayWriteTogether !== false;
}

function isOnePartition({ request }: Turn, keys: readonly LockedKey[]): boolean {
  return keys.every(({ address }) => address.partition === request.address.partition);
}

/** Commits the keys' changes with the root's `own`. Returns false if the keys have none. */
export function commitAtOnce(
  runtime: Runtime,
  root: Turn,
  keys: readonly LockedKey[],
  { own, acks }: { readonly own: readonly StateCommit[]; readonly acks: OwnAcks },
): boolean {
  const { store, disk } = runtime;
  const { address, metadata } = root.request;
  const written = keys.filter(({ commits }) => commits.length > 0);
  if (written.length === 0) return false;
  if (isOnePartition(root, written)) {
    store.commitAll(address, [...own, ...written.flatMap(({ commits }) => commits)], acks, root);
    return true;
  }
  const commitEach = (): void => {
    for (const key of written)
      for (const commit of key.commits) store.commit(key.address, commit, acks, nobody);
    if (metadata.inSession) root.noteSeen(positionsOf(runtime, keys));
    // The log has one order, so it is enough to wait for the last commit.
    if (own[0] === undefined) store.confirm(written.at(-1)!.address, acks, root);
    else if (own.length > 1) store.commitAll(address, own, acks, root);
    else store.commit(address, own[0], acks, root);
  };
  if (disk === undefined) commitEach();
  else disk.together(commitEach);
  return true;
}
