/** The branches on this node, by attempt. */
import type { Commitment } from "../../commitment/commitment.ts";
import type { NodeId } from "../../model/ids.ts";
import { TransientMap } from "../../platform/transient-map.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { PrepareStep } from "../../wire/step-messages.ts";
import { Branch, type BranchHost } from "./branch.ts";
import type { KeyLocks } from "./key-locks.ts";
import { betweenTurns, isStillLed } from "./led-keys.ts";
import type { Ticket } from "./messages.ts";
import type { Places } from "./places.ts";
import { Preparation } from "./preparation.ts";

/** A branch asks its coordinator after this many sweeps, and again, whether it is still needed. */
const sweepsPerPoll = 5;

export class Branches implements BranchHost {
  readonly runtime: Runtime;
  readonly locks: KeyLocks;
  readonly commitment: Commitment;
  readonly places: Places;
  readonly #all = new TransientMap<string, Branch>();
  readonly #sweepSoon: () => void;
  #madeCount = 0;

  constructor(
    { runtime, locks, commitment, places }: Omit<BranchHost, "forget">,
    sweepSoon: () => void,
  ) {
    this.runtime = runtime;
    this.locks = locks;
    this.commitment = commitment;
    this.places = places;
    this.#sweepSoon = sweepSoon;
  }

  get count(): number {
    return this.#all.size;
  }

  /** Returns an attempt's branch, and creates it if there is none. */
  of(ticket: Ticket): Branch {
    const known = this.#all.get(ticket.id);
    if (known !== undefined) return known;
    const branch = new Branch(this, ticket, `${this.runtime.boot}.${++this.#madeCount}`);
    this.#all.set(ticket.id, branch);
    this.#sweepSoon();
    return branch;
  }

  /** Returns the branch that a coordinator knows by `id`, unless it was dropped. */
  find(attempt: string, id: string): Branch | undefined {
    const branch = this.#all.get(attempt);
    return branch?.name[1] === id ? branch : undefined;
  }

  get(attempt: string): Branch | undefined {
    return this.#all.get(attempt);
  }

  prepare(coordinator: NodeId, step: PrepareStep): void {
    const { attempt } = step;
    const branch = this.find(attempt, step.branch);
    if (branch !== undefined) new Preparation(this, branch, coordinator, step).start();
    else this.commitment.queue.send(coordinator, { type: "unprepared", attempt, problem: "" });
  }

  /** Does something to an attempt's branch between turns. Resolves with false if there is no branch. */
  change(attempt: string, step: (branch: Branch) => boolean | Promise<boolean>): Promise<boolean> {
    return new Promise((resolve) =>
      betweenTurns(this.runtime, () => {
        const branch = this.#all.get(attempt);
        resolve(branch !== undefined && step(branch));
      }),
    );
  }

  forget({ rank }: Branch): void {
    this.#all.delete(rank.id);
  }

  /** Drops the branches that have lost a key or their coordinator, and has old ones ask. */
  sweep(): void {
    const { runtime } = this;
    for (const branch of this.#all.values()) {
      const keys = [...branch.keys.values()];
      const isLed = keys.every((key) => isStillLed(runtime, key.address, key.leadership));
      if (!isLed || !runtime.requests.reaches(branch.rank.coordinator)) branch.drop();
      else if (++branch.sweepCount % sweepsPerPoll === 0 && !branch.isOnlyWaiting)
        void branch.report("poll");
    }
  }
}
