/** What holds for a partition's state between any two events. Checking it costs a pass over the log. */
import { assert } from "../model/assert.ts";
import { compareTerms, epochOf, sameTerm } from "../model/term.ts";
import type { Copy } from "./copy/copy.ts";
import type { PartitionState } from "./partition-state.ts";
import type { PartitionMessage } from "../wire/replication-messages.ts";

export function checkState({ copy, promised, leadership, election }: PartitionState): void {
  if (leadership !== undefined) {
    assert(sameTerm(promised, leadership.term), "rule 10: a primary has promised no other term");
    assert(sameTerm(copy?.synced, leadership.term), "rule 7: a primary's copy is of its term");
    assert(election === undefined, "rule 9: a primary is no candidate");
  }
  if (copy === undefined) return;
  assert(compareTerms(copy.synced, promised) <= 0, "rule 2: a copy's term has been promised");
  assert(epochOf(promised) === epochOf(copy.synced), "rule 35: no promise leaves a copy's epoch");
  checkLog(copy);
}

function checkLog(copy: Copy): void {
  let least = copy.committed;
  const pending = new Map<{ readonly pending: number }, number>();
  for (const { position, slot } of copy.log()) {
    assert(position >= least, "rule 3: the log holds what is not committed, in its order");
    least = position;
    pending.set(slot, (pending.get(slot) ?? 0) + 1);
  }
  assert(least <= copy.position + 1, "rule 3: the log ends at the copy's position");
  for (const [slot, count] of pending)
    assert(slot.pending === count, "a key knows how many of its commits are in the log");
}

/** Asserts that a message does not come from another cluster, with which the driver never links. */
export function checkGenesis({ genesis }: PartitionState, message: PartitionMessage): void {
  let theirs = "";
  if ("standing" in message) theirs = message.standing.genesis;
  else if (message.type === "snapshot") theirs = message.copy.genesis;
  else if (message.type === "prepare") theirs = message.genesis;
  assert(genesis === "" || theirs === "" || theirs === genesis, "rule 20: clusters never mix");
}
