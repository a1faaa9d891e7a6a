/**
 * Drives the membership protocol: runs its timers, performs its effects over the links, and
 * computes the placement from its members. It decides nothing itself.
 */
import type { BootId, NodeId } from "../../model/ids.ts";
import type { ClusterClock } from "../../membership/clock/cluster-clock.ts";
import { Membership } from "../../membership/membership.ts";
import type { MembershipEffect } from "../../membership/effects.ts";
import type { DampingRules } from "../../membership/flap-damping.ts";
import type { LinkEvidence } from "../../membership/detection/hard-evidence.ts";
import type { HelloJudgement } from "../../membership/duplicate-id-guard.ts";
import { isLive, type Member } from "../../membership/member.ts";
import type { NodePlatform, Timer } from "../../platform/platform.ts";
import { placementOf, type Placement } from "../../ring/placement.ts";
import type { MemberIdentity, MembershipMessage } from "../../wire/membership-messages.ts";
import type { NodeIdentity } from "../../wire/messages.ts";
import type { Defects } from "../diagnostics/defects.ts";
import type { Links } from "../links/links.ts";

/**
 * The delay before the placement is recomputed after a membership change, so that changes are
 * batched.
 */
const placementDebounceMs = 200;
/** How often the event-loop delay is reported to membership, and the wall clock is checked. */
const lookIntervalMs = 1_000;
const loopDelaysKept = 10;
/**
 * How long to wait before running the membership protocol again after it threw. An immediate retry
 * might hit the same error.
 */
const failedTickPauseMs = 1_000;

export interface ClusterEvents {
  /** Called when a member is added or changes. `previous` is absent for a new member. */
  memberChanged(member: Member, previous: Member | undefined): void;
  /**
   * Called when this node has refuted another node's report that it has failed or may have failed.
   */
  refuted(accuser: NodeId): void;
  /** Called when `node` answers other members' probes, but not this node's. */
  linkDoubtful(node: NodeId): void;
  placementChanged(placement: Placement): void;
  /**
   * Called when this node's cluster clock was reset to match the members'. `aheadMs` is how far
   * ahead it was, negative if behind.
   */
  clockSet(aheadMs: number): void;
  /** Called about once per second. */
  secondPassed(): void;
  /** Called when a newer process with this node's id is running, so this process must stop. */
  outdated(boot: BootId): void;
  /** Called when an operator, on node `by`, has declared this process gone. */
  forgotten(by: NodeId): void;
}

export interface ClusterDriverOptions {
  readonly platform: NodePlatform;
  readonly self: NodeIdentity;
  readonly join: readonly string[];
  /** The cluster members that this node knew before it restarted. */
  readonly known: readonly MemberIdentity[];
  readonly damping: DampingRules | undefined;
  readonly clock: ClusterClock;
  readonly links: Links;
  readonly defects: Defects;
  readonly events: ClusterEvents;
}

export class ClusterDriver {
  /**
   * The 99th percentile of the event-loop delay in each of the last seconds, oldest first. It is
   * kept here, because reading it from the platform resets it.
   */
  loopDelaysMs: readonly number[] = [];
  readonly #options: ClusterDriverOptions;
  readonly #membership: Membership;
  readonly #unheard: Set<NodeId>;
  #tickTimer: Timer | undefined;
  #tickAt = Infinity;
  #placementTimer: Timer | undefined;
  #lookTimer: Timer | undefined;
  #stopped = false;

  constructor(options: ClusterDriverOptions) {
    this.#options = options;
    const { platform, self } = options;
    this.#unheard = new Set(options.known.map(({ id }) => id));
    this.#membership = new Membership({
      self,
      replicas: self.settings.replicas,
      joinAddresses: options.join,
      random: platform.random,
      clock: options.clock,
      now: platform.clock.now(),
      damping: options.damping,
    });
  }

  get members(): ReadonlyMap<NodeId, Member> {
    return this.#membership.members;
  }

  /** The members that this node knew before it restarted, and has not heard of since. */
  get unheard(): ReadonlySet<NodeId> {
    return this.#unheard;
  }

  /**
   * Starts the membership timers, but does not yet compute which nodes should own each partition.
   * This node may know only itself so far, and would then remove the other owners from every
   * partition that it comes to lead.
   */
  start(): void {
    this.#look();
    this.#arm();
  }

  /**
   * Called when this node creates the cluster. Makes its clock the cluster's time, and computes the
   * first assignment of partitions to nodes.
   */
  created(): void {
    this.#options.clock.markSynchronized();
    this.#place();
  }

  stop(): void {
    this.#stopped = true;
    this.#tickTimer?.cancel();
    this.#placementTimer?.cancel();
    this.#lookTimer?.cancel();
  }

  receive(from: NodeId, message: MembershipMessage): void {
    this.#perform(this.#membership.receive(from, message, this.#now()));
  }

  heardFrom(node: NodeId, now: number): void {
    this.#membership.heardFrom(node, now);
  }

  linkUp(peer: NodeIdentity): void {
    this.#perform(this.#membership.linkUp(peer, this.#now()));
  }

  linkLost(node: NodeId, boot: BootId, evidence: LinkEvidence): void {
    this.#perform(this.#membership.linkLost(node, boot, evidence, this.#now()));
  }

  judgeHello(newcomer: NodeIdentity): HelloJudgement {
    const { judgement, effects } = this.#membership.judgeHello(newcomer, this.#now());
    this.#perform(effects);
    return judgement;
  }

  /**
   * Compares member tables with `node`, after a call from it showed that the two nodes disagree on
   * who should own the partitions.
   */
  compareWith(node: NodeId): void {
    this.#perform(this.#membership.compareWith(node, this.#now()));
  }

  /**
   * Declares a member permanently gone, at an operator's request.
   * @param boot the node's last process that an owner set names, in case it is no member any more
   * @throws LatticeError as `Membership.forget` does
   */
  forget(node: NodeId, boot = 0): void {
    const named = boot > 0 ? { id: node, boot, address: "", zone: "", weight: 1 } : undefined;
    const known = this.#options.known.find(({ id }) => id === node) ?? named;
    this.#perform(this.#membership.forget(node, this.#now(), known));
  }

  announceLeaving(): void {
    this.#perform(this.#membership.leaving(this.#now()));
  }

  announceLeft(): void {
    this.#perform(this.#membership.leave(this.#now()));
  }

  #perform(effects: readonly MembershipEffect[]): void {
    const { defects } = this.#options;
    for (const effect of effects) {
      defects.run(() => {
        this.#performOne(effect);
      });
    }
    // Links are updated once per batch, because a new node learns of hundreds of members from one
    // message.
    if (effects.some(({ type }) => type === "member-changed")) {
      defects.run(() => {
        this.#seekMembers();
      });
    }
    this.#arm();
  }

  #performOne(effect: MembershipEffect): void {
    const { links, events, platform } = this.#options;
    switch (effect.type) {
      case "send":
        links.send(effect.to, "control", { type: "membership", message: effect.message });
        return;
      case "member-changed":
        this.#unheard.delete(effect.member.id);
        events.memberChanged(effect.member, effect.previous);
        return;
      case "placement-changed":
        this.#placeSoon();
        return;
      case "dial":
        links.dial(effect.address);
        return;
      case "poll":
        platform.timers.afterPoll(() => {
          platform.timers.afterPoll(() => {
            if (!this.#stopped) this.#perform(this.#membership.polled(this.#now()));
          });
        });
        return;
      case "clock-set":
        events.clockSet(effect.aheadMs);
        return;
      case "outdated":
        events.outdated(effect.boot);
        return;
      case "forgotten":
        events.forgotten(effect.by);
        return;
      case "refuted":
        events.refuted(effect.accuser);
        return;
      case "link-doubtful":
        events.linkDoubtful(effect.node);
        return;
      case "malformed":
      case "table-full":
        platform.logger.warn(`membership: ${effect.type}`, { ...effect });
    }
  }

  #arm(at = this.#membership.nextTickAt): void {
    if (this.#stopped || at === this.#tickAt) return;
    this.#tickTimer?.cancel();
    this.#tickAt = at;
    if (at === Infinity) return;
    this.#tickTimer = this.#options.platform.timers.after(Math.max(0, at - this.#now()), () => {
      this.#tickAt = Infinity;
      const isDone = this.#options.defects.run(() => {
        this.#perform(this.#membership.tick(this.#now()));
      });
      if (!isDone) this.#arm(this.#now() + failedTickPauseMs);
    });
  }

  /** Asks for links to all members that may be alive. */
  #seekMembers(): void {
    const self = this.#options.self.id;
    const members = [...this.members.values()];
    this.#options.links.setWanted(members.filter((member) => member.id !== self && isLive(member)));
  }

  #placeSoon(): void {
    if (this.#placementTimer !== undefined || this.#stopped) return;
    this.#placementTimer = this.#options.platform.timers.after(placementDebounceMs, () => {
      this.#placementTimer = undefined;
      this.#place();
    });
  }

  #place(): void {
    const { settings } = this.#options.self;
    this.#options.events.placementChanged(
      placementOf(this.#membership.placed, {
        partitionCount: settings.partitionCount,
        replicas: settings.replicas,
      }),
    );
  }

  #look(): void {
    const { platform, events } = this.#options;
    const dueAt = this.#now() + lookIntervalMs;
    this.#lookTimer = platform.timers.after(lookIntervalMs, () => {
      this.#look();
      const delayMs = platform.loopDelay.takeP99();
      this.#keepLoopDelay(delayMs, Math.max(0, this.#now() - dueAt));
      this.#membership.loopDelay(delayMs);
      events.secondPassed();
    });
  }

  /**
   * Keeps a reading once for each second that it covers. The platform measures nothing if the loop
   * has turned only once since the last reading, but then the reading itself is late.
   */
  #keepLoopDelay(measuredMs: number, lateMs: number): void {
    const length = Math.min(loopDelaysKept, 1 + Math.round(lateMs / lookIntervalMs));
    const delaysMs = Array.from({ length }, () => Math.max(measuredMs, lateMs));
    this.loopDelaysMs = [...this.loopDelaysMs, ...delaysMs].slice(-loopDelaysKept);
  }

  #now(): number {
    return this.#options.platform.clock.now();
  }
}
