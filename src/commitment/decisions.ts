/** Brings the decisions of the partitions that this node leads to their intents, and then forgets them (rule T6). */
import { assert } from "../model/assert.ts";
import type { EntityName, NodeId } from "../model/ids.ts";
import { TransientMap } from "../platform/transient-map.ts";
import type { Note } from "../wire/replication-messages.ts";
import type { NoteRoom } from "./note-room.ts";
import type { Host } from "./ports.ts";
import type { Confirmation, Key, Waiter } from "./types.ts";
import type { Share } from "./line.ts";
import type { StepQueue } from "./step-queue.ts";

/** How long a decision waits for receipts, before it asks each key's primary. */
const receiptsWaitMs = 3_000;
/** How many keys of one decision are asked at once. */
const parallelMax = 1_024;
const none: readonly never[] = [];

export class Decision implements Waiter {
  readonly attempt: string;
  readonly key: Key;
  readonly leadership: object;
  readonly madeAt: number;
  /** The keys that have not confirmed the decision. */
  untold: readonly EntityName[] | Set<EntityName>;
  /** The id of its note, or −1 if it is in the decider's ledger. */
  noteId = -1;
  noteBytes = 0;
  isSafe = false;
  /** Whether it is being confirmed, told or removed. */
  isBusy = false;
  /** From when on the keys are asked one by one. */
  tellAt = -Infinity;
  /** The nodes that have stored the intents, and the turn that waits. Both are needed only once. */
  nodes: readonly NodeId[] = none;
  waiter: Waiter | undefined = undefined;
  readonly #queue: StepQueue;

  constructor(
    queue: StepQueue,
    {
      attempt,
      key,
      leadership,
      written,
    }: Pick<Share, "attempt" | "key" | "leadership" | "written">,
    now: number,
  ) {
    this.#queue = queue;
    this.attempt = attempt;
    this.key = key;
    this.leadership = leadership;
    this.madeAt = now;
    this.untold = written.length === 1 ? written : new Set(written);
  }

  get isUnattended(): boolean {
    return this.waiter?.isUnattended ?? true;
  }

  get isTold(): boolean {
    return (this.untold instanceof Set ? this.untold.size : this.untold.length) === 0;
  }

  told(key: EntityName): void {
    if (this.untold instanceof Set) this.untold.delete(key);
    else if (this.untold[0] === key) this.untold = none;
  }

  /** Takes the confirmation of the position that holds the decision. */
  confirmed(confirmation: Confirmation): void {
    const { attempt, nodes, waiter } = this;
    this.isBusy = false;
    this.nodes = none;
    this.waiter = undefined;
    this.isSafe ||= confirmation.type === "ok" && !confirmation.degraded;
    if (!this.isSafe) this.tellAt = -Infinity;
    else for (const node of nodes) this.#queue.send(node, { type: "apply", attempt });
    waiter?.confirmed(confirmation);
  }
}

export class Decisions {
  readonly #host: Host;
  readonly #queue: StepQueue;
  readonly #room: NoteRoom;
  readonly #all = new TransientMap<string, Decision>();

  constructor(host: Host, queue: StepQueue, room: NoteRoom) {
    this.#host = host;
    this.#queue = queue;
    this.#room = room;
  }

  get all(): Iterable<Decision> {
    return this.#all.values();
  }

  get isEmpty(): boolean {
    return this.#all.size === 0;
  }

  /** Notes a decision that is about to be appended. The result must hear of its confirmation. */
  add(share: Share, note: Note | undefined, waiter: Waiter): Decision {
    const decision = new Decision(this.#queue, share, this.#host.now());
    decision.nodes = share.nodes;
    decision.waiter = waiter;
    decision.isBusy = true;
    decision.tellAt = decision.madeAt + receiptsWaitMs;
    if (note !== undefined) {
      decision.noteId = note.id;
      decision.noteBytes = note.bytes.length;
    }
    this.#all.set(share.attempt, decision);
    if (this.#all.size === 1) this.#host.tidyLater();
    return decision;
  }

  /** Takes up a decision that was stored in another term, or in another cluster. */
  inherit(stored: ConstructorParameters<typeof Decision>[1], noteId = -1): void {
    const known = this.#all.get(stored.attempt);
    if (known?.leadership === stored.leadership) return;
    if (known !== undefined) this.#forget(known);
    const decision = new Decision(this.#queue, stored, this.#host.now());
    decision.noteId = noteId;
    this.#all.set(stored.attempt, decision);
    this.#queue.push(() => this.#deliver(decision));
    this.#host.tidyLater();
  }

  /** Notes a key that is safely rid of an attempt's intent. */
  told(attempt: string, key: EntityName): void {
    const decision = this.#all.get(attempt);
    if (decision !== undefined) this.#told(decision, key);
  }

  #told(decision: Decision, key: EntityName): void {
    decision.told(key);
    if (!decision.isTold || decision.noteId < 0) return;
    if (this.#isLed(decision)) this.#host.dropNote(decision.key.partition, decision.noteId);
    this.#forget(decision);
  }

  /** Delivers the decisions whose receipts are late, and removes the delivered ones from ledgers. */
  sweep(): void {
    const now = this.#host.now();
    const delivered: Decision[] = [];
    for (const decision of this.#all.values()) {
      if (!this.#isLed(decision)) this.#forget(decision);
      else if (decision.isBusy) continue;
      else if (decision.isTold) delivered.push(decision);
      else if (decision.tellAt <= now) this.#deliver(decision);
    }
    for (const all of Map.groupBy(delivered, ({ key }) => key.name).values()) this.#remove(all);
  }

  #deliver(decision: Decision): void {
    if (decision.isBusy || !this.#isLed(decision)) return;
    decision.isBusy = true;
    if (decision.isSafe) return this.#tell(decision);
    this.#host.confirmLog(decision.key, {
      isUnattended: true,
      confirmed: (confirmation) => {
        decision.confirmed(confirmation);
        if (decision.isSafe) this.#queue.push(() => this.#deliver(decision));
      },
    });
  }

  #tell(decision: Decision): void {
    assert(decision.isSafe, "T6: a decision is applied only once it is safe");
    const keys = [...decision.untold].slice(0, parallelMax);
    let [leftCount, hasFailed] = [keys.length, false];
    decision.isBusy = leftCount > 0;
    for (const key of keys)
      this.#host.tell(key, decision.attempt, (isApplied) => {
        if (isApplied) this.#told(decision, key);
        hasFailed ||= !isApplied;
        if (--leftCount > 0) return;
        decision.isBusy = false;
        // A key without a majority is asked again by a later sweep.
        if (!hasFailed && !decision.isTold) this.#queue.push(() => this.#deliver(decision));
      });
  }

  #remove(delivered: readonly Decision[]): void {
    for (const decision of delivered) {
      assert(decision.isTold, "T6: a decision is kept until each key is rid of its intent");
      decision.isBusy = true;
    }
    const attempts = delivered.map(({ attempt }) => attempt);
    this.#host.clearLedger(delivered[0]!.key, attempts, () => {
      for (const decision of delivered) this.#forget(decision);
    });
  }

  #isLed({ key, leadership }: Decision): boolean {
    return this.#host.leadershipOf(key.partition) === leadership;
  }

  #forget(decision: Decision): void {
    if (this.#all.get(decision.attempt) !== decision) return;
    this.#all.delete(decision.attempt);
    this.#room.giveBack(decision.key.partition, decision.noteBytes);
  }
}
