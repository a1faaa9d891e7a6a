/**
 * A fork holds the commits made in degraded service (rules 15–18), without a primary's authority,
 * on top of the committed state. It keeps them until a primary has merged them into its stream, and
 * is lost if its process dies.
 */
import { isCold, type ColdImage } from "../../model/cold-image.ts";
import type { EntityName, WriterId } from "../../model/ids.ts";
import type { Commit } from "../../wire/replication-messages.ts";
import { deltaBytesOf, withDelta } from "../../wire/transaction.ts";
import type { ColdPort } from "./cold.ts";
import { addCommit, refitCommit, type Copy } from "./copy.ts";
import type { EntityFactory, ReplicatedEntity } from "../replicated-entity.ts";
import { limits } from "../timing.ts";

/** Identifies a commit that was made in degraded service, for merging by a primary. */
export interface CommitId {
  readonly entity: EntityName;
  readonly writer: WriterId;
  readonly sequence: number;
}

export class Fork<E extends ReplicatedEntity<E>> {
  /**
   * The writer id of the current period of degraded service. Each period gets a new id, so no
   * sequence number is reused.
   */
  writer: WriterId;
  readonly #factory: EntityFactory<E>;
  #commits: Commit[] = [];
  #bytes = 0;
  #byEntity = new Map<EntityName, Commit[]>();
  readonly #tips = new Map<EntityName, E>();
  /** The images of the commits that stand for cold entities. Those commits hold no bytes. */
  readonly #cold = new Map<Commit, ColdImage>();
  #unpin: (() => void) | undefined = undefined;

  constructor(factory: EntityFactory<E>, writer: WriterId) {
    this.#factory = factory;
    this.writer = writer;
  }

  get commitCount(): number {
    return this.#commits.length;
  }
  /**
   * Whether the fork has reached its limit of commits or bytes, so further calls must be refused.
   */
  get isFull(): boolean {
    return this.#commits.length >= limits.forkCommits || this.#bytes >= limits.forkBytes;
  }

  /** The entity as degraded service sees it: its known-committed state plus this fork's commits. */
  tip(copy: Copy<E>, name: EntityName, create: boolean): E | undefined {
    const known = this.#tips.get(name);
    if (known !== undefined) return known;
    const committed = copy.entity(name);
    const own = this.#byEntity.get(name);
    if (own === undefined) {
      return committed ?? (create ? this.#factory.create(name, copy.newIncarnation) : undefined);
    }
    return this.#build(committed, name, own);
  }

  /** Adds a commit to the fork, and applies it to the entity's newest state. */
  add(copy: Copy<E>, commit: Commit): void {
    const name = commit.entity;
    const own = this.#byEntity.get(name) ?? [];
    const committed = copy.entity(name);
    const tip = this.#tips.get(name) ?? this.#build(committed, name, own);
    addCommit(tip, commit);
    const isFirst = committed === undefined && own.length === 0;
    this.#push(isFirst ? beginning(commit) : commit);
  }

  /**
   * Queues a whole copy, including its log, for merging into the separately bootstrapped cluster
   * that this process is joining (rule 20). Each entity becomes one commit, placed before the
   * existing commits, which build on it. Size limits are not checked, because these commits replace
   * a copy that used as much memory. Cold entities stay in the log, which is pinned until they are
   * merged. `writer` must be a fresh id.
   */
  addCopy(copy: Copy<E>, writer: WriterId, port?: ColdPort): void {
    const logs = new Map<EntityName, Commit[]>();
    for (const { commit } of copy.log()) {
      const known = logs.get(commit.entity);
      if (known === undefined) logs.set(commit.entity, [commit]);
      else known.push(commit);
    }
    const later = this.#takeAll();
    let sequence = 0;
    for (const name of copy.entityNames()) {
      const id = { entity: name, writer, sequence: ++sequence, kind: "whole" } as const;
      this.#push(this.#wholeCommit(copy, id, logs.get(name)));
    }
    if (this.#cold.size > 0) this.#unpin ??= port?.pin?.();
    for (const commit of later) this.#push(commit);
    this.dropTips();
  }

  #wholeCommit(copy: Copy<E>, id: Omit<Commit, "delta">, log: readonly Commit[] = []): Commit {
    const slots = copy.slots();
    // An entity with commits in the log is awake.
    const image = slots.peek(id.entity) === undefined ? slots.image(id.entity) : undefined;
    if (image !== undefined && isCold(image)) {
      const commit = withDelta(id, []);
      this.#cold.set(commit, image);
      return commit;
    }
    const entity = copy.glance(id.entity)?.clone() ?? this.#factory.create(id.entity);
    for (const commit of log) addCommit(entity, commit);
    return withDelta(id, entity.encodeChunked());
  }

  /** Returns the commit with its bytes, which are read if it stands for a cold entity. */
  #load(commit: Commit): Commit {
    const image = this.#cold.get(commit);
    if (image === undefined) return commit;
    // Encoding it again puts the pages of tables in chunks, so that it can be sent in pieces.
    return withDelta(commit, this.#factory.decode(commit.entity, image.read()).encodeChunked());
  }

  /** Drops the cached entity states when degraded service ends. They are rebuilt on demand. */
  dropTips(): void {
    this.#tips.clear();
  }

  /** The next commits to be merged, oldest first. */
  chunk(): readonly Commit[] {
    const chunk: Commit[] = [];
    let bytes = 0;
    for (const commit of this.#commits) {
      bytes += this.#cold.get(commit)?.byteCount ?? deltaBytesOf(commit);
      if (chunk.length > 0 && bytes > limits.forkChunkBytes) break;
      chunk.push(this.#load(commit));
      if (chunk.length === limits.forkChunkCommits) break;
    }
    return chunk;
  }

  /**
   * Drops the commits that the primary has merged and committed (rule 17), and returns how many
   * there were.
   */
  merged(ids: readonly CommitId[]): number {
    const gone = new Set(ids.map(commitKey));
    const all = this.#takeAll();
    for (const commit of all) {
      if (gone.has(commitKey(commit))) this.#cold.delete(commit);
      else this.#push(commit);
    }
    if (this.#cold.size === 0) {
      this.#unpin?.();
      this.#unpin = undefined;
    }
    return all.length - this.#commits.length;
  }

  #takeAll(): readonly Commit[] {
    const commits = this.#commits;
    this.#commits = [];
    this.#bytes = 0;
    this.#byEntity = new Map();
    return commits;
  }

  #push(commit: Commit): void {
    this.#commits.push(commit);
    this.#bytes += deltaBytesOf(commit);
    const own = this.#byEntity.get(commit.entity);
    if (own === undefined) this.#byEntity.set(commit.entity, [commit]);
    else own.push(commit);
  }

  #build(committed: E | undefined, name: EntityName, own: readonly Commit[]): E {
    const tip = committed?.clone() ?? this.#factory.create(name);
    for (const commit of own) addCommit(tip, refitCommit(tip, this.#load(commit)));
    this.#tips.set(name, tip);
    return tip;
  }
}

/** The id by which the primary confirms that it has merged a commit made in degraded service. */
export function commitId({ entity, writer, sequence }: Commit): CommitId {
  return { entity, writer, sequence };
}

/**
 * Marks a commit made in degraded service as creating its entity. Otherwise the primary would
 * mistake it for a late change to an entity that was permanently removed.
 */
function beginning({ entity, writer, sequence, delta }: Commit): Commit {
  return { entity, writer, sequence, delta, kind: "begin" };
}

function commitKey({ entity, writer, sequence }: CommitId): string {
  return `${writer}:${sequence}:${entity}`;
}
