/**
 * Finds other members. While this node knows none, it dials the join addresses; afterwards it
 * occasionally dials a join address or a dead member. Otherwise the two sides of a network
 * partition would declare each other dead and never reconnect (ringpop's healer). The number of
 * dials does not grow with the cluster.
 */
import { randomBelow, type Random } from "../../model/random.ts";
import type { EffectSink } from "../effects.ts";
import { isLive } from "../member.ts";
import type { MemberTable } from "../member-table.ts";

/** The interval between dials of all join addresses while this node knows no other live member. */
const joinRetryMs = 1000;
/** Pause between attempts to find a lost part of the cluster. */
const healIntervalMs = 30_000;
/** About how many dials the whole cluster makes per `healIntervalMs`, whatever its size. */
const healDialCount = 3;

interface HealerParts {
  readonly table: MemberTable;
  readonly random: Random;
  readonly sink: EffectSink;
}

export class Healer {
  readonly #parts: HealerParts;
  readonly #joinAddresses: readonly string[];
  #healAt: number;
  #joinAt: number;

  constructor(parts: HealerParts, joinAddresses: readonly string[], now: number) {
    this.#parts = parts;
    this.#joinAddresses = joinAddresses.filter((address) => address !== parts.table.self.address);
    this.#joinAt = now;
    this.#healAt = now + parts.random() * healIntervalMs;
  }

  get dueAt(): number {
    const joins = this.#isAlone && this.#joinAddresses.length > 0;
    return joins ? Math.min(this.#joinAt, this.#healAt) : this.#healAt;
  }

  dialDue(now: number): void {
    if (this.#isAlone && now >= this.#joinAt) this.#join(now);
    if (now >= this.#healAt) this.#heal(now);
  }

  get #isAlone(): boolean {
    return this.#parts.table.liveCount <= 1;
  }

  #join(now: number): void {
    const { random, sink } = this.#parts;
    // Jitter, so that nodes started together do not keep dialling at the same moment.
    this.#joinAt = now + joinRetryMs * (0.75 + random() / 2);
    for (const address of this.#joinAddresses) sink.add({ type: "dial", address });
  }

  #heal(now: number): void {
    const { table, random, sink } = this.#parts;
    this.#healAt = now + healIntervalMs;
    // In large clusters only some try; a lone node tries several at once.
    const share = healDialCount / table.liveCount;
    if (random() >= share) return;
    const candidates = this.#candidates();
    const dialCount = Math.max(1, Math.floor(share));
    for (let i = 0; i < dialCount && candidates.length > 0; i++) {
      const [address] = candidates.splice(randomBelow(random, candidates.length), 1);
      if (address !== undefined) sink.add({ type: "dial", address });
    }
  }

  /** The join addresses and the addresses of dead members, except those that a live member uses. */
  #candidates(): string[] {
    const members = [...this.#parts.table.members.values()];
    const reached = new Set(members.filter(isLive).map(({ address }) => address));
    const dead = members.filter(({ status }) => status === "dead").map(({ address }) => address);
    return [...dead, ...this.#joinAddresses].filter((address) => !reached.has(address));
  }
}
