/**
 * Shares one upstream watch among all of this node's subscribers to the same data. Each value is
 * converted once for all of them.
 *
 * The value that a running watch last gave may be outdated: a newer one may be on its way or held
 * back by a rate limit, and a query may read what it does not follow. So newcomers get an upstream
 * watch of their own, and join the others as soon as the two have the same value.
 */
import { sameValue } from "../../codec/same-value.ts";
import type { Watch } from "../../definition/calling/watch.ts";
import type { Value } from "../../model/value.ts";

/** A subscriber to a shared watch. */
export interface Follower<T> {
  /** Receives the newest value, which supersedes all earlier ones. */
  show(shown: T): void;
  /** Called when the watch ends: with an error, or without one if the node stops. */
  end(error?: unknown): void;
}

export interface Subscription {
  leave(): void;
  /** Resolves with whether the follower has a value that includes all calls answered so far. */
  sync(): Promise<boolean>;
}

/** The followers that take their values from one upstream watch, or wait for it to begin. */
interface Group<T> {
  readonly followers: Set<Follower<T>>;
  readonly source: Watch<unknown>;
  values: AsyncIterator<unknown> | undefined;
  newest: { readonly value: unknown; readonly shown: T } | undefined;
  /** The group that has taken over these followers. */
  joined: Group<T> | undefined;
  /** Resolves when the group has its first value, or has ended. */
  readonly begun: Promise<void>;
  readonly markBegun: () => void;
}

export class SharedWatches<T> {
  readonly #present: (value: unknown) => T;
  /** The groups of each name, oldest first. At most one has begun and lacks its first value. */
  readonly #groups = new Map<string, Group<T>[]>();

  /** @param present converts each watched value to the form that subscribers receive */
  constructor(present: (value: unknown) => T) {
    this.#present = present;
  }

  /**
   * Subscribes a follower to the value as it is from now on.
   * @param name identifies the watch; followers with the same name share it
   * @param watch creates an upstream watch
   */
  follow(name: string, watch: () => Watch<unknown>, follower: Follower<T>): Subscription {
    const groups = this.#groups.get(name) ?? [];
    const last = groups.at(-1);
    let group = last !== undefined && last.values === undefined ? last : newGroup<T>(watch());
    if (group !== last) this.#groups.set(name, [...groups, group]);
    group.followers.add(follower);
    this.#beginNext(name);
    const current = (): Group<T> => {
      while (group.joined !== undefined) group = group.joined;
      return group;
    };
    return {
      leave: () => {
        if (current().followers.delete(follower) && group.followers.size === 0)
          this.#end(name, group);
      },
      sync: async () => {
        await group.begun;
        for (;;) {
          const asked = current();
          const isCurrent = await asked.source.sync();
          if (asked.joined === undefined) return isCurrent;
        }
      },
    };
  }

  #beginNext(name: string): void {
    const group = this.#groups.get(name)?.find(({ newest }) => newest === undefined);
    if (group === undefined || group.values !== undefined) return;
    group.values = group.source[Symbol.asyncIterator]();
    void this.#run(name, group, group.values);
  }

  async #run(name: string, group: Group<T>, values: AsyncIterator<unknown>): Promise<void> {
    let failure: unknown;
    try {
      for (;;) {
        const next: IteratorResult<unknown, unknown> = await values.next();
        if (next.done === true || group.followers.size === 0) break;
        this.#show(name, group, next.value);
      }
    } catch (error) {
      failure = error;
    }
    this.#end(name, group);
    for (const follower of group.followers) follower.end(failure);
  }

  #show(name: string, group: Group<T>, value: unknown): void {
    const groups = this.#groups.get(name)!;
    const equal = groups.find(
      (other) => other !== group && other.newest && sameValue(value as Value, other.newest.value),
    );
    const shown = equal?.newest?.shown ?? this.#present(value);
    group.newest = { value, shown };
    group.markBegun();
    for (const follower of group.followers) follower.show(shown);
    if (equal !== undefined && group.followers.size > 0) {
      const isOlder = groups.indexOf(equal) < groups.indexOf(group);
      this.#merge(name, isOlder ? group : equal, isOlder ? equal : group);
    }
    this.#beginNext(name);
  }

  #merge(name: string, younger: Group<T>, older: Group<T>): void {
    for (const follower of younger.followers) older.followers.add(follower);
    younger.followers.clear();
    younger.joined = older;
    this.#end(name, younger);
  }

  #end(name: string, group: Group<T>): void {
    const others = this.#groups.get(name)?.filter((other) => other !== group) ?? [];
    if (others.length === 0) this.#groups.delete(name);
    else this.#groups.set(name, others);
    group.markBegun();
    void group.values?.return?.();
    this.#beginNext(name);
  }
}

function newGroup<T>(source: Watch<unknown>): Group<T> {
  let markBegun!: () => void;
  const begun = new Promise<void>((resolve) => (markBegun = resolve));
  const unset = { values: undefined, newest: undefined, joined: undefined };
  return { followers: new Set(), source, begun, markBegun, ...unset };
}
