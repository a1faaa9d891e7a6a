/**
 * The smallest entity that shows every loss, every doubling and every resurrection: a set of commits.
 * Each commit is one attempt of one call, so "did it take effect, and how often" is a look at the set.
 * A commit of a higher incarnation than the entity's empties it first; one of a lower changes nothing.
 */
import { blankSummary, type EntitySummary } from "../../../src/model/entity-summary.ts";
import type {
  EntityFactory,
  ForkRules,
  ReplicatedEntity,
} from "../../../src/replication/replicated-entity.ts";
import type { Commit } from "../../../src/wire/replication-messages.ts";

const encoder = new TextEncoder();
const decoder = new TextDecoder();

interface Told {
  readonly incarnation: number;
  readonly says: string;
}

interface Image {
  readonly incarnation: number;
  readonly commits: readonly (readonly [string, string])[];
  readonly known: readonly (readonly [number, number])[];
}

export class CommitSet implements ReplicatedEntity<CommitSet> {
  /** Commit id → what it says; of the present incarnation. */
  readonly commits: Map<string, string>;
  incarnation: number;
  /** Writer → its highest sequence, of all incarnations. */
  readonly #known: Map<number, number>;

  constructor(image: Image = { incarnation: 0, commits: [], known: [] }) {
    this.incarnation = image.incarnation;
    this.commits = new Map(image.commits);
    this.#known = new Map(image.known);
  }

  get digest(): number {
    let sum = this.incarnation;
    const known = [...this.#known].map(([writer, sequence]) => `${writer}:${sequence}`);
    for (const text of [...known, ...this.commits.keys()]) {
      let hash = 7;
      for (const char of text) hash = (hash * 31 + char.charCodeAt(0)) % 1_000_000_007;
      sum += hash;
    }
    return sum;
  }

  stateHash(): number {
    return this.digest + [...this.commits.values()].join().length;
  }

  pack(): ReturnType<ReplicatedEntity<CommitSet>["pack"]> {
    return { bytes: this.encodeChunked(), summary: this.summary() };
  }

  summary(): EntitySummary {
    const isDeleted = this.mayBeReaped();
    const reapableAfter = isDeleted ? -Infinity : Infinity;
    return {
      ...blankSummary,
      digest: this.digest,
      hash: this.stateHash(),
      isDeleted,
      reapableAfter,
    };
  }

  readonly mayBePacked = true;
  readonly isPlain = false;
  readonly hasOneCommit = false;
  readonly byteSize = 0;
  readonly shippedBytes = 0;
  readonly stateBytes = 0;
  readonly tableBytes = 0;

  /** Changes as it grows, so that both kinds of tips are tested. */
  get isCheapToClone(): boolean {
    return this.digest % 4 !== 0;
  }

  /** It remembers no calls. */
  readonly retryBytes = 0;

  nextCallExpiry(): number {
    return Infinity;
  }

  expireCalls(): void {
    return;
  }

  mayComeAgain(): boolean {
    return false;
  }

  apply(commit: Commit): boolean {
    const { writer, sequence } = commit;
    if (this.includes(writer, sequence)) return false;
    this.#known.set(writer, sequence);
    const { incarnation, says } = told(commit);
    this.#rise(incarnation);
    if (incarnation === this.incarnation && incarnation % 2 === 0)
      this.commits.set(idOf(commit), says);
    return true;
  }

  join(bytes: Uint8Array): boolean {
    const { incarnation, commits, known } = decode(bytes);
    const before = this.digest;
    this.#rise(incarnation);
    if (incarnation === this.incarnation)
      for (const [id, says] of commits) this.commits.set(id, says);
    for (const [writer, sequence] of known) {
      this.#known.set(writer, Math.max(sequence, this.sequenceOf(writer)));
    }
    return this.digest !== before;
  }

  refit(): undefined {
    return undefined;
  }

  includes(writer: number, sequence: number): boolean {
    return this.sequenceOf(writer) >= sequence;
  }

  sequenceOf(writer: number): number {
    return this.#known.get(writer) ?? 0;
  }

  mayBeReaped(): boolean {
    return this.hasEnded;
  }

  get hasEnded(): boolean {
    return this.incarnation % 2 === 1;
  }

  withNotes(): CommitSet {
    return this.clone();
  }

  clone(): CommitSet {
    return new CommitSet(this.#image());
  }

  encodeChunked(): Uint8Array {
    return this.encode();
  }

  encode(): Uint8Array {
    return encoder.encode(JSON.stringify(this.#image()));
  }

  /** Id of the commit that says this. */
  find(test: (says: string) => boolean): string | undefined {
    for (const [id, says] of this.commits) if (test(says)) return id;
    return undefined;
  }

  #rise(incarnation: number): void {
    if (incarnation <= this.incarnation) return;
    this.incarnation = incarnation;
    this.commits.clear();
  }

  #image(): Image {
    return { incarnation: this.incarnation, commits: [...this.commits], known: [...this.#known] };
  }
}

export const commitSets: EntityFactory<CommitSet> = {
  create: (_name, incarnation = 0) => new CommitSet({ incarnation, commits: [], known: [] }),
  decode: (_name, image) => new CommitSet(decode(image as Uint8Array)),
};

/** A commit's call is what it says. Commits depend on nothing, so a rebase only renumbers them. */
export const commitSetForks: ForkRules<CommitSet> = {
  describe: (commit) => ({
    call: told(commit).says,
    request: undefined,
    isEmpty: false,
    isIdempotent: false,
    isRebasable: true,
  }),
  conflictsOf: () => [],
  shifted(commit, shift) {
    const { says, incarnation } = told(commit);
    return commitThat(says, commit.entity, commit, incarnation + shift).delta;
  },
  rebase(_base, steps, writer) {
    let sequence = 0;
    return steps.map(({ commit, fate }) => {
      if (fate === "kept") return { ...commit, writer, sequence: ++sequence };
      return fate === "own" ? commit : undefined;
    });
  },
};

export function commitThat(
  says: string,
  entity: string,
  id: { readonly writer: number; readonly sequence: number },
  incarnation = 0,
): Commit {
  const { writer, sequence } = id;
  const delta = encoder.encode(JSON.stringify({ incarnation, says } satisfies Told));
  return { entity, writer, sequence, delta };
}

export function idOf({ writer, sequence }: Commit): string {
  return `${writer}.${sequence}`;
}

function told({ delta }: Commit): Told {
  return JSON.parse(decoder.decode(delta)) as Told;
}

function decode(image: Uint8Array): Image {
  return JSON.parse(decoder.decode(image)) as Image;
}
