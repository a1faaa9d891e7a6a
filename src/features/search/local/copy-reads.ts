/** Decides on which of this node's copies a query gives the answer that the primary would (rule 34). */
import { majority } from "../../../model/acks.ts";
import type { EntityName } from "../../../model/ids.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { RegisteredOperation } from "../../../runtime/registry/registry.ts";
import type { EntityAddress } from "../../../runtime/turns/entity-address.ts";
import { hasIntent } from "../../../state/envelope/ledger.ts";
import type { Marks } from "./questions.ts";
import type { TriedStates } from "./tried-states.ts";

export class CopyReads {
  /** The id of the code that the query belongs to. */
  readonly code: string;
  readonly #runtime: Runtime;
  readonly #tried: TriedStates;
  readonly #query: RegisteredOperation;
  readonly #isDurable: boolean;

  private constructor(
    runtime: Runtime,
    tried: TriedStates,
    query: RegisteredOperation,
    code: string,
  ) {
    this.code = code;
    this.#runtime = runtime;
    this.#tried = tried;
    this.#query = query;
    this.#isDurable = (query.function.settings.acks ?? runtime.settings.acksDefault) === "durable";
  }

  /** Returns `undefined` if only a primary can run the query: it locks, orders a cache, or counts copies. */
  static of(
    runtime: Runtime,
    tried: TriedStates,
    query: RegisteredOperation,
    code: string,
  ): CopyReads | undefined {
    const { acksDefault, replicas } = runtime.settings;
    const { settings, isStateless } = query.function;
    const { acks: own = acksDefault, cache } = settings;
    const acks = own === 1 ? acksDefault : own;
    const isModest =
      acks === "durable" ? own === acks : acks !== "all" && acks <= majority(replicas);
    const mayRun = isModest && !cache && !isStateless && query.isTransaction !== true;
    return mayRun ? new CopyReads(runtime, tried, query, code) : undefined;
  }

  /** The position at which this node's copy of a key last changed, if it follows the key in memory. */
  changedAt({ partition, name }: EntityAddress): number | undefined {
    const replica = this.#runtime.partitions.replica(partition);
    return replica?.role === "follower" ? replica.reads.changedAt(name) : undefined;
  }

  /** Notes that the primary has answered the query quickly, after the copy had reached `changedAt`. */
  tried({ name }: EntityAddress, changedAt: number): void {
    this.#tried.add(this.#query, name, changedAt);
  }

  /** Whether the primary has answered the query on the state that the copy has. */
  isTried(address: EntityAddress): boolean {
    return this.#isTriedAt(address.name, this.changedAt(address));
  }

  #isTriedAt(name: EntityName, changedAt: number | undefined): boolean {
    return changedAt !== undefined && this.#tried.has(this.#query, name, changedAt);
  }

  /** Whether the copy of a key is what the primary would have read, without waiting, when it gave its marks. */
  isExact(address: EntityAddress, { all, time, sealed }: Marks): boolean {
    const { partition, name, key } = address;
    const { partitions, expiryNow } = this.#runtime;
    const replica = partitions.replica(partition);
    const mark = all[partition];
    if (mark === undefined || replica?.reads.equals(mark, name, this.#isDurable) !== true)
      return false;
    if (sealed.includes(key) || !this.#isTriedAt(name, replica.reads.changedAt(name))) return false;
    const entity = replica.committedEntity(name);
    if (entity === undefined) return true;
    if (hasIntent(entity)) return false;
    return entity.expireAt === undefined || !entity.hasExpired(Math.max(time, expiryNow()));
  }
}
