/** A node of the floor. It leads a third of the keys, and follows the two other nodes. */
import { Keys, type Call, type Change, type FunctionName } from "./keys.ts";
import { client, forEachNode, leaderOf, Ledger, type CallId } from "./ledger.ts";

export type NumberedCall = readonly [CallId, Call];
type Commit = readonly [CallId, FunctionName, key: string, readonly Change[], readonly Call[]];

/** All that one node tells another in a round of its event loop. */
export interface NodeMessage {
  readonly commits: readonly Commit[];
  /** The sender's `Ledger.delivered`. */
  readonly delivered: readonly number[];
  /** How many of the receiver's commits the sender holds. */
  readonly held: number;
  readonly sends: readonly NumberedCall[];
  /** How many of the receiver's sends have run at the sender, and are held by a majority. */
  readonly confirmed: number;
}

/** What a node knows of a node, which may be itself. */
class Peer {
  /** This node's copy of the peer's ledger. */
  readonly ledger = new Ledger();
  /** How many of this node's commits the peer holds. */
  heldCount = 0;
  /** How many sends this node has numbered for the peer. */
  sentCount = 0;
  // The peer's next message is made of these, once `hasNews` is set.
  sends: NumberedCall[] = [];
  confirmed = 0;
  hasNews = false;
}

export class FloorNode {
  readonly keys = new Keys();
  readonly #self: number;
  readonly #tell: (to: number, message: NodeMessage | readonly number[]) => void;
  readonly #peers = forEachNode(() => new Peer());
  readonly #own: Ledger;
  /** The calls that wait for a majority, in the order of their positions. */
  readonly #waiting: { position: number; id: CallId; sends: readonly Call[] }[] = [];
  #commits: Commit[] = [];
  /** The numbers of the client's calls that are to be answered. */
  #answers: number[] = [];
  #isFlushDue = false;

  constructor(self: number, tell: (to: number, message: unknown) => void) {
    this.#self = self;
    this.#tell = tell;
    this.#own = this.#peers[self]!.ledger;
  }

  /** Whether all sends have arrived, and all nodes hold all commits. */
  get isIdle(): boolean {
    const { position, hasUndelivered } = this.#own;
    const holdsAll = (peer: Peer, node: number) =>
      node === this.#self || peer.heldCount === position;
    return !hasUndelivered && this.#peers.every(holdsAll);
  }

  run(id: CallId, call: Call): void {
    let sends: readonly Call[] = [];
    if (!this.#own.hasRun(id)) {
      const done = this.keys.run(call);
      sends = done.sends;
      this.#own.commit(id, sends);
      this.#commits.push([id, call[0], call[1], done.changes, sends]);
    }
    this.#waiting.push({ position: this.#own.position, id, sends });
    this.#flushSoon();
  }

  receive(from: number, message: NodeMessage): void {
    const peer = this.#peers[from]!;
    for (const [id, name, key, changes, sends] of message.commits) {
      this.keys.apply(name, key, changes);
      peer.ledger.commit(id, sends);
      peer.hasNews = true;
    }
    message.delivered.forEach((count, to) => peer.ledger.noteDelivered(to, count));
    peer.heldCount = message.held;
    // The leader and one follower are a majority.
    this.#confirm(message.held);
    for (const [id, call] of message.sends) this.run(id, call);
    this.#own.noteDelivered(from, message.confirmed);
    this.#flushSoon();
  }

  /** Answers the calls up to a position, and lets their sends leave. */
  #confirm(position: number): void {
    const count = this.#waiting.findLastIndex((call) => call.position <= position) + 1;
    for (const { id, sends } of this.#waiting.splice(0, count)) {
      this.#answer(id);
      for (const call of sends) this.#deliver(call);
    }
  }

  #answer([from, number]: CallId): void {
    if (from === client) this.#answers.push(number);
    else if (from === this.#self) this.#own.noteDelivered(from, number);
    else {
      const peer = this.#peers[from]!;
      peer.confirmed = number;
      peer.hasNews = true;
    }
  }

  #deliver(call: Call): void {
    const to = leaderOf(call[1]);
    const peer = this.#peers[to]!;
    const id: CallId = [this.#self, ++peer.sentCount, 0];
    if (to === this.#self) return this.run(id, call);
    peer.sends.push([id, call]);
    peer.hasNews = true;
  }

  #flushSoon(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    setImmediate(() => this.#flush());
  }

  #flush(): void {
    const commits = this.#commits;
    const { delivered } = this.#own;
    for (const [to, peer] of this.#peers.entries()) {
      if (to === this.#self || (!peer.hasNews && commits.length === 0)) continue;
      const { ledger, sends, confirmed } = peer;
      this.#tell(to, { commits, delivered, held: ledger.position, sends, confirmed });
      peer.sends = [];
      peer.hasNews = false;
    }
    if (this.#answers.length > 0) this.#tell(client, this.#answers);
    this.#commits = [];
    this.#answers = [];
    this.#isFlushDue = false;
  }
}
