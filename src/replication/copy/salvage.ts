/**
 * Reads all that a process holds of a partition, whatever its role: the copy, its log and its fork.
 * That is the best state there is while the partition has no majority. No rule depends on this.
 */
import type { EntityName } from "../../model/ids.ts";
import { sameTerm } from "../../model/term.ts";
import type { StreamPosition } from "../../wire/replication-messages.ts";
import type { EntityFactory, ReplicatedEntity } from "../replicated-entity.ts";
import { addCommit, type Copy } from "./copy.ts";
import { freeze } from "./images.ts";
import type { Fork } from "./fork.ts";
import type { FrozenCopy } from "../keys/frozen-copy.ts";
import { LogIndex } from "./log-index.ts";

export class Salvage<E extends ReplicatedEntity<E>> {
  readonly #factory: EntityFactory<E>;
  readonly #copy: Copy<E>;
  readonly #fork: Fork<E> | undefined;

  constructor(factory: EntityFactory<E>, copy: Copy<E>, fork: Fork<E> | undefined) {
    this.#factory = factory;
    this.#copy = copy;
    this.#fork = fork?.commits.length === 0 ? undefined : fork;
  }

  /** Whether the log or the fork has changes that are not known to be committed. */
  get isAhead(): boolean {
    return this.#fork !== undefined || this.#copy.log().length > 0;
  }

  /**
   * Identifies the state. A fork counts as a stream of its own, in a term that no copy's history
   * includes, and which ends when anything happens but that the fork grows. Its name ends with the
   * term and position of the copy.
   */
  get at(): StreamPosition {
    if (this.#fork === undefined) return this.#copy.at;
    const { writer, rewriteCount, commits } = this.#fork;
    const { synced, position } = this.#copy;
    const process = ["fork", writer, rewriteCount, synced.number, position].join("-");
    return { synced: { number: 0, process }, position: commits.length };
  }

  hasChangedSince(since: StreamPosition): boolean {
    if (this.#fork === undefined) return this.#copy.history.hasChangedSince(since);
    const { synced, position } = this.at;
    return !sameTerm(synced, since.synced) || position > since.position;
  }

  /** Whether this process may hold changes that another lacked at its `at`. */
  isBeyond(other: StreamPosition): boolean {
    if (!this.hasChangedSince(other)) return false;
    if (this.#fork !== undefined) return true;
    const base = other.synced.number === 0 ? other.synced.process.split("-").slice(-2) : [];
    const [term = other.synced.number, position = other.position] = base.map(Number);
    return (this.#copy.synced.number - term || this.#copy.position - position) > 0;
  }

  /** The entities that may differ from what they were at an earlier `at`; `undefined` if any may. */
  changedSince(since: StreamPosition): readonly EntityName[] | undefined {
    const forked = this.#forkedNames();
    if (forked.length > 0 && sameTerm(this.at.synced, since.synced))
      return [...new Set(forked.slice(since.position))];
    const names = this.#copy.history.changedSince(since);
    return names && [...new Set([...names, ...forked])];
  }

  /** @param wanted the only entities that will be read, which saves encoding the whole fork */
  freeze(grew: (bytes: number) => void, wanted?: readonly EntityName[]): FrozenCopy<E> {
    const copy = this.#copy;
    const frozen = freeze(copy, grew);
    const log = new LogIndex(copy);
    const notes = copy.notes.bySubject;
    const ahead = new Set([
      ...copy.log().map(({ commit }) => commit.entity),
      ...this.#forkedNames(),
    ]);
    for (const name of wanted ?? ahead)
      if (ahead.has(name))
        frozen.set(name, copy.withNotes(name, this.#newest(name, log), notes.get(name)));
    return frozen;
  }

  /** Only a primary applies its log to its entities, so this does that for any role. */
  #newest(name: EntityName, log: LogIndex): E | undefined {
    let entity = this.#copy.keys.loadBriefly(name)?.clone();
    for (const { commit } of log.of(name)) {
      if (commit.kind === "reap") entity = undefined;
      else addCommit((entity ??= this.#factory.create(name)), commit);
    }
    return this.#fork?.holds(name) === true ? this.#fork.onTopOf(this.#copy, name, entity) : entity;
  }

  #forkedNames(): readonly EntityName[] {
    return this.#fork?.commits.map(({ entity }) => entity) ?? [];
  }
}
