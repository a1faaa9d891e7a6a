/** The branches on this node, by attempt. */
import { TransientMap } from "../../platform/transient-map.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { Branch, type BranchHost } from "./branch.ts";
import { locksLost } from "./failures.ts";
import type { Intents } from "./intents.ts";
import type { KeyLocks } from "./key-locks.ts";
import { betweenTurns, isStillLed } from "./led-keys.ts";
import type { Preparation, Prepared, Ticket } from "./messages.ts";

/** A branch asks its coordinator after this many sweeps, and again, whether it is still needed. */
const sweepsPerPoll = 5;

export class Branches implements BranchHost {
  readonly runtime: Runtime;
  readonly locks: KeyLocks;
  readonly intents: Intents;
  readonly #all = new TransientMap<string, Branch>();
  readonly #sweepSoon: () => void;
  #madeCount = 0;

  constructor(runtime: Runtime, locks: KeyLocks, intents: Intents, sweepSoon: () => void) {
    this.runtime = runtime;
    this.locks = locks;
    this.intents = intents;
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

  prepare(preparation: Preparation): Promise<Prepared> {
    const branch = this.find(preparation.attempt, preparation.branch);
    return branch?.prepare(preparation) ?? Promise.reject(locksLost());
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

  drop(attempt: string): void {
    betweenTurns(this.runtime, () => this.#all.get(attempt)?.drop());
  }

  abort(attempt: string): void {
    betweenTurns(this.runtime, () => {
      this.#all.get(attempt)?.drop();
      this.intents.abort(attempt);
    });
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
