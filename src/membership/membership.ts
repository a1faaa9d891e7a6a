/**
 * This node's view of who is in the cluster: SWIM (Das et al. 2002) with Lifeguard's extensions
 * (Dadgar et al. 2018) and the rules of memberlist, over streams. Pure: methods take the time and
 * return effects; the only timer is `nextTickAt`.
 *
 * Membership is advisory: it determines where data should live and which node to ask first, while
 * majorities decide elsewhere who may commit. This file only composes the components, each of which
 * has its own file.
 */
import { LatticeError } from "../model/error.ts";
import type { BootId, NodeId } from "../model/ids.ts";
import type { Random } from "../model/random.ts";
import type {
  MemberIdentity,
  MemberUpdate,
  MembershipMessage,
} from "../wire/membership-messages.ts";
import { ClockProbes } from "./clock/clock-probes.ts";
import type { ClusterClock } from "./clock/cluster-clock.ts";
import { EffectSink, type MembershipEffect } from "./effects.ts";
import { dampingRules, FlapDamping, type DampingRules } from "./flap-damping.ts";
import { Gossip } from "./dissemination/gossip.ts";
import { HardEvidence, type LinkEvidence } from "./detection/hard-evidence.ts";
import { Healer } from "./dissemination/healer.ts";
import { DuplicateIdGuard, type HelloJudgement } from "./duplicate-id-guard.ts";
import { firstStatement, statementOf, isLive, isSound, type Member } from "./member.ts";
import { MemberTable } from "./member-table.ts";
import { ProbeTiming, probeIntervalMs } from "./detection/probe-timing.ts";
import { PlacementSet } from "./placement.ts";
import { Prober } from "./detection/prober.ts";
import { PushPull, pushPullIntervalMs } from "./dissemination/push-pull.ts";
import { IndirectProbes } from "./detection/indirect-probes.ts";
import { Sequence } from "./detection/sequence.ts";
import { Statements } from "./statements.ts";
import { Suspicions } from "./detection/suspicions.ts";
import { FailureDetector } from "./detection/failure-detector.ts";

/** How often expired member records, evidence and pings are removed. */
const upkeepIntervalMs = 10_000;

export interface MembershipOptions {
  readonly self: MemberIdentity;
  /**
   * The number of copies of each partition. With fewer stable members than this, members that keep
   * crashing get partitions too.
   */
  readonly replicas: number;
  readonly damping?: DampingRules | undefined;
  /** The addresses to dial while this node is alone, and occasionally afterwards to heal splits. */
  readonly joinAddresses?: readonly string[];
  readonly random: Random;
  /**
   * This node's cluster clock. Answers to pings report its time, and other members' answers correct
   * it.
   */
  readonly clock: ClusterClock;
  readonly now: number;
}

export class Membership {
  readonly #sink = new EffectSink();
  readonly #timing = new ProbeTiming();
  readonly #table: MemberTable;
  readonly #placement: PlacementSet;
  readonly #evidence: HardEvidence;
  readonly #gossip: Gossip;
  readonly #damping: FlapDamping;
  readonly #statements: Statements;
  readonly #idGuard: DuplicateIdGuard;
  readonly #clock: ClusterClock;
  readonly #clockProbes: ClockProbes;
  readonly #prober: Prober;
  readonly #indirectProbes: IndirectProbes;
  readonly #pushPull: PushPull;
  readonly #healer: Healer;
  readonly #failureDetector: FailureDetector;
  #upkeepAt: number;
  #nextTickAt: number;

  /**
   * Starts with this node as the only member.
   * @throws LatticeError `invalid_argument` if a field of `options.self` is out of bounds
   */
  constructor(options: MembershipOptions) {
    const { self, replicas, damping = dampingRules, random, clock, now } = options;
    const first = soundStatement(self);
    const sink = this.#sink;
    const timing = this.#timing;
    const table = new MemberTable({ ...first, statusAt: now }, random);
    const evidence = new HardEvidence({ table, random, sink });
    const gossip = new Gossip({ table, sink });
    const suspicions = new Suspicions();
    const beliefs = { table, suspicions, evidence, gossip, timing, sink };
    this.#damping = new FlapDamping(damping, now);
    const statements = new Statements({ ...beliefs, damping: this.#damping });
    const sequence = new Sequence();
    const clockProbes = new ClockProbes({ clock, table, sequence, sink });
    const probing = { table, statements, gossip, timing, sequence, clockProbes, sink };
    // Random phases, so that nodes started together do not act together.
    const prober = new Prober(probing, now + random() * probeIntervalMs);
    const indirectProbes = new IndirectProbes(probing);
    this.#pushPull = new PushPull({ table, statements, sink }, now + random() * pushPullIntervalMs);
    this.#healer = new Healer({ table, random, sink }, options.joinAddresses ?? [], now);
    this.#failureDetector = new FailureDetector({
      prober,
      indirectProbes,
      suspicions,
      evidence,
      statements,
      sink,
    });
    this.#placement = new PlacementSet(table, replicas, now);
    this.#idGuard = new DuplicateIdGuard({ table, sink });
    this.#table = table;
    this.#evidence = evidence;
    this.#gossip = gossip;
    this.#statements = statements;
    this.#clock = clock;
    this.#clockProbes = clockProbes;
    this.#prober = prober;
    this.#indirectProbes = indirectProbes;
    this.#upkeepAt = now + upkeepIntervalMs;
    this.#nextTickAt = now;
    gossip.add(first);
  }

  /** All known nodes, including this one. A node is removed a day after it died or left. */
  get members(): ReadonlyMap<NodeId, Member> {
    return this.#table.members;
  }

  /** This node's own record. */
  get self(): Member {
    return this.#table.self;
  }

  /** This node's own health score, from 0 (healthy) to 8 (worst). */
  get health(): number {
    return this.#timing.health;
  }

  /** The members that partitions are spread over, sorted by id. */
  get placed(): readonly Member[] {
    return this.#placement.members;
  }

  /** When `tick` must be called next, in milliseconds of the injected clock; Infinity for never. */
  get nextTickAt(): number {
    return this.#nextTickAt;
  }

  /** Runs the probes, verdicts, gossip and cleanup that are due. Call it at `nextTickAt`. */
  tick(now: number): readonly MembershipEffect[] {
    if (!this.#table.hasLeft) {
      this.#failureDetector.decideDue(now);
      this.#prober.startDue(now);
      this.#pushPull.beginDue(now);
      this.#healer.dialDue(now);
      if (now >= this.#damping.dueAt(this.self))
        this.#statements.announce(this.#damping.at(now), now);
    }
    this.#gossip.spreadDue(now);
    if (now >= this.#upkeepAt) this.#upkeep(now);
    return this.#finish(now);
  }

  /**
   * Call this once sockets have been read, as the `poll` effect requested. The failure detector
   * then makes the decisions that it postponed in case replies were still unread.
   */
  polled(now: number): readonly MembershipEffect[] {
    if (!this.#table.hasLeft) this.#failureDetector.decidePostponed(now);
    return this.#finish(now);
  }

  receive(from: NodeId, message: MembershipMessage, now: number): readonly MembershipEffect[] {
    if (from === this.self.id) return this.#finish(now);
    this.#table.hear(from, now);
    // A node that has left still acknowledges pings, so that nobody accuses it.
    if (!this.#table.hasLeft || message.type === "ping") this.#take(from, message, now);
    return this.#finish(now);
  }

  /**
   * Records that a frame arrived from `node` on any channel, which counts as an ack for a pending
   * probe. Cheap to call.
   */
  heardFrom(node: NodeId, now: number): void {
    this.#table.hear(node, now);
  }

  /**
   * Records a completed handshake with `peer`. Both nodes must call this, whichever of them
   * dialled.
   */
  linkUp(peer: MemberIdentity, now: number): readonly MembershipEffect[] {
    if (peer.id !== this.self.id && !this.#table.hasLeft) {
      this.#damping.meet(now);
      this.#statements.meet(peer, now);
      this.#table.hear(peer.id, now);
      this.#idGuard.linked(peer);
      this.#clockProbes.meet(peer.id, now);
      if (this.members.get(peer.id)?.boot === peer.boot) this.#evidence.clear(peer.id);
      // Usually one side starts to compare tables. Nodes that consider each other dead both do,
      // because nothing else would make them talk.
      const isHeldDead = this.#table.live(peer.id) === undefined;
      if (isHeldDead || this.self.id < peer.id) this.#pushPull.begin(peer.id, now);
    }
    return this.#finish(now);
  }

  /**
   * Records that the last link to the process identified by `node` and `boot` has closed.
   * `evidence` says whether the peer said goodbye, or else how the attempt to reconnect ended.
   */
  linkLost(
    node: NodeId,
    boot: BootId,
    evidence: LinkEvidence,
    now: number,
  ): readonly MembershipEffect[] {
    const process = { id: node, boot };
    this.#idGuard.unlinked(process);
    const member = this.#table.live(node);
    if (member?.boot === boot && node !== this.self.id && !this.#table.hasLeft) {
      this.#pushPull.end(node);
      if (evidence !== "goodbye") this.#prober.urge(node);
      const hard = evidence === "refused" || evidence === "replaced";
      // An address that was never reached may be wrong, which is no proof of death.
      if (hard && this.#idGuard.hasMet(process)) this.#evidence.testify(member, now);
    }
    return this.#finish(now);
  }

  /**
   * Decides whether a connecting node may use its node id; see `duplicate-id-guard.ts`. If the answer is
   * `wait`, call again when the link to the id's current holder closes or at `untilAt`. If the
   * newcomer is then accepted, close that link.
   */
  judgeHello(
    newcomer: { readonly id: NodeId; readonly boot: BootId },
    now: number,
  ): { readonly judgement: HelloJudgement; readonly effects: readonly MembershipEffect[] } {
    const judgement = this.#idGuard.judge(newcomer, now);
    return { judgement, effects: this.#finish(now) };
  }

  /** Records the 99th percentile of this node's event-loop delay over about the last second. */
  loopDelay(p99Ms: number): void {
    this.#timing.loopDelay(p99Ms);
  }

  /**
   * Starts comparing member tables with `node`, for example after a call from it showed that the
   * two nodes disagree on partition placement. Does nothing if repeated within a second.
   */
  compareWith(node: NodeId, now: number): readonly MembershipEffect[] {
    const wanted = this.#table.live(node) !== undefined && node !== this.self.id;
    if (wanted && !this.#table.hasLeft && !this.#pushPull.isRecent(node, now)) {
      this.#pushPull.begin(node, now);
    }
    return this.#finish(now);
  }

  /** Announces that this node is about to leave the cluster and takes no more partitions. */
  leaving(now: number): readonly MembershipEffect[] {
    if (!this.self.leaving) this.#statements.announce({ leaving: true }, now);
    return this.#finish(now);
  }

  /**
   * Announces to many members at once that this node has left. It can then rejoin only by
   * restarting.
   */
  leave(now: number): readonly MembershipEffect[] {
    if (!this.#table.hasLeft) {
      this.#statements.announce({ leaving: true, status: "left" }, now);
      this.#gossip.spreadNow();
    }
    return this.#finish(now);
  }

  /**
   * Spreads an operator's declaration that the process of `node` will not return.
   * @param known the identity of `node`, as remembered from before this node restarted
   * @throws LatticeError `invalid_argument` for this node, `not_found` for an unknown node,
   *   `failed_precondition` for one that is not known to be dead or to have left
   */
  forget(node: NodeId, now: number, known?: MemberIdentity): readonly MembershipEffect[] {
    this.#statements.declareGone(forgettable(this.#table, node, known), now);
    return this.#finish(now);
  }

  #take(from: NodeId, message: MembershipMessage, now: number): void {
    switch (message.type) {
      case "ping":
        this.#hearAll(message.updates, from, now);
        if (message.target === this.self.id) this.#acknowledge(from, message.sequence, now);
        return;
      case "ack":
        this.#hearAll(message.updates, from, now);
        this.#prober.ack(from, message.sequence, now);
        this.#indirectProbes.ack(from, message.sequence);
        this.#clockProbes.answered(from, message, now);
        return;
      case "ping-request":
        this.#hearAll(message.updates, from, now);
        this.#indirectProbes.ask(from, message.sequence, message.target, now);
        return;
      case "nack":
        this.#prober.nack(message.sequence);
        return;
      case "gossip":
        this.#hearAll(message.updates, from, now);
        return;
      case "digest":
        this.#pushPull.answer(from, message.digest, message.reply);
        return;
      case "state":
        this.#pushPull.receive(from, message, now);
        return;
      case "link-lost":
        this.#evidence.hear(from, message, now);
    }
  }

  #hearAll(updates: readonly MemberUpdate[], from: NodeId, now: number): void {
    if (this.#table.hasLeft) return;
    for (const update of updates) this.#statements.hear(update, from, now);
  }

  #acknowledge(to: NodeId, sequence: number, now: number): void {
    const clock = this.#clock.reading(now);
    const clockSynchronized = this.#clock.isSynchronized;
    const updates = this.#gossip.piggyback(to);
    this.#sink.send(to, { type: "ack", sequence, clock, clockSynchronized, updates });
  }

  #upkeep(now: number): void {
    this.#upkeepAt = now + upkeepIntervalMs;
    this.#table.expire(now);
    this.#evidence.expire(now);
    this.#idGuard.expire(now);
    this.#clockProbes.expire();
  }

  #finish(now: number): readonly MembershipEffect[] {
    if (this.#placement.update(now)) this.#sink.add({ type: "placement-changed" });
    this.#nextTickAt = this.#findNextTick();
    return this.#sink.take();
  }

  #findNextTick(): number {
    const passive = Math.min(this.#gossip.dueAt, this.#placement.dueAt);
    if (this.#table.hasLeft) return passive;
    return Math.min(
      passive,
      this.#upkeepAt,
      this.#failureDetector.dueAt,
      this.#prober.startDueAt,
      this.#pushPull.dueAt,
      this.#healer.dueAt,
      this.#damping.dueAt(this.self),
    );
  }
}

function forgettable(
  { members, self }: MemberTable,
  node: NodeId,
  known: MemberIdentity | undefined,
): MemberUpdate {
  const member = members.get(node);
  if (node === self.id) {
    throw new LatticeError("invalid_argument", `${node} cannot forget itself: let it leave`);
  }
  if (member === undefined && known !== undefined) return firstStatement(known, self.id);
  if (member === undefined) {
    const names = [...members.keys()].sort().join(", ");
    throw new LatticeError("not_found", `no node ${node} is known: there are ${names}`);
  }
  if (isLive(member)) {
    const advice = "stop it first, and wait until it is held dead";
    throw new LatticeError("failed_precondition", `${node} is ${member.status}: ${advice}`);
  }
  return statementOf(member, self.id);
}

function soundStatement(self: MemberIdentity): MemberUpdate {
  const statement = firstStatement(self, self.id);
  if (isSound(statement)) return statement;
  throw new LatticeError(
    "invalid_argument",
    `node identity ${JSON.stringify(self)} is out of bounds: the id needs 1 to 128 characters, ` +
      "address at most 512, zone at most 128, the weight must be within 0.1 and 1000",
  );
}
