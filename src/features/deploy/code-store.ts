/**
 * Stores the release history and the bundles as keys of a function that has no definition, so no
 * client can call, watch or list them. The keys share one hash tag, so the bundles are reachable
 * whenever the history is.
 *
 *     {code}history        the releases, as JSON
 *     {code}7-Xy…/0, /1    the pieces of a bundle
 */
import { crdt } from "../../definition/kinds.ts";
import { entityName, type EntityName } from "../../model/ids.ts";
import type { Value } from "../../model/value.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { walkNames } from "../../runtime/scheduler/walk-keys.ts";
import { draftOperation, type TurnOperation } from "../../runtime/operations.ts";
import type { Draft } from "../../state/draft.ts";
import type { Entity } from "../../state/entity.ts";
import { plainOf } from "../../state/plain.ts";
import { isObsolete, type Bundle, type History } from "./releases.ts";

export const codeFunction = "latticework.code";
const pieceBytes = 512 * 1024;

const prefix = entityName(codeFunction, "{code}");
export const historyName = `${prefix}history`;

export const codeShape = {
  history: crdt.register("[]"),
  piece: crdt.register<Uint8Array | null>(null),
};
type CodeDraft = Draft<typeof codeShape>;

/**
 * A compare-and-set of the release history: the expected id of the newest release, and the new
 * history as JSON.
 */
type Move = readonly [head: string, history: string];

/** The operations that read stored code. Like those that change it, they are safe to repeat. */
const queries = {
  "(code-history)": ({ view }: CodeDraft) => view.history.value,
  "(code-piece)": ({ view }: CodeDraft) => view.piece.value,
};
const changes = {
  "(code-put)": ({ live }: CodeDraft, piece: Uint8Array) => live.piece.set(piece),
  "(code-drop)": (draft: CodeDraft) => draft.delete(),
  "(code-move)": ({ live }: CodeDraft, [head, json]: Move): boolean => {
    const present = JSON.parse(live.history.value) as History;
    const [next] = JSON.parse(json) as History;
    if ((present[0]?.id ?? "") === head) live.history.set(json);
    else if (!present.some(({ id }) => id === next?.id)) return false;
    return true;
  },
};

export class CodeStore {
  readonly #runtime: Runtime;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  get operations(): Record<string, TurnOperation> {
    const all = Object.entries({ ...queries, ...changes });
    return Object.fromEntries(all.map(([name, run]) => [name, this.#turnOf(run, name in queries)]));
  }

  async history(): Promise<History> {
    return JSON.parse((await this.#call(historyName, "(code-history)")) as string) as History;
  }

  /**
   * Replaces the release history by compare-and-set.
   * @returns false if the history is no longer `from`
   */
  async move(from: History, to: History): Promise<boolean> {
    const move: Move = [from[0]?.id ?? "", JSON.stringify(to)];
    return (await this.#call(historyName, "(code-move)", move)) as boolean;
  }

  /** Reads one piece of a bundle, or `null` if it is not stored. */
  piece(bundle: Bundle, index: number): Promise<Uint8Array | null> {
    return this.#call(pieceName(bundle, index), "(code-piece)") as Promise<Uint8Array | null>;
  }

  async put(bundle: Bundle, source: Uint8Array): Promise<void> {
    for (let index = 0; index < pieceCountOf(bundle); index++) {
      await this.#call(pieceName(bundle, index), "(code-put)", pieceOf(source, index));
    }
  }

  async drop(bundle: Bundle): Promise<void> {
    for (let index = 0; index < pieceCountOf(bundle); index++) {
      await this.#call(pieceName(bundle, index), "(code-drop)");
    }
  }

  /**
   * Deletes old bundles and the leftovers of interrupted deploys. Call it on the history's primary.
   */
  async sweep(): Promise<void> {
    const history = await this.history();
    const { partitions } = this.#runtime;
    const replica = partitions.replica(partitions.partitionOf(historyName));
    for await (const name of walkNames(this.#runtime, replica, prefix)) {
      const [bundleId = ""] = name.slice(prefix.length).split("/");
      if (replica!.stateBytes(name) > 0 && isObsolete(bundleId, history))
        await this.#call(name, "(code-drop)");
    }
  }

  #call(
    name: EntityName,
    operation: keyof typeof queries | keyof typeof changes,
    input: Value = null,
  ): Promise<unknown> {
    return this.#runtime.caller.change(name, operation, input, { isProtected: false });
  }

  /**
   * Wraps an operation of the code store as an internal turn, which never runs without a majority.
   */
  #turnOf(run: (draft: CodeDraft, input: never) => unknown, isQuery: boolean): TurnOperation {
    const { registry, values } = this.#runtime;
    const { resolve } = draftOperation(
      registry,
      // Only nodes send these operations, so their input is trusted.
      (draft, { request }) => run(draft as CodeDraft, values.decode(request.input) as never),
      { isQuery },
    );
    return {
      runsOn: "turn",
      resolve: (request) => {
        const operation = resolve(request);
        const own = { ...operation.function.settings, acks: "kept" } as const;
        return {
          ...operation,
          function: { ...operation.function, shape: codeShape, settings: own },
        };
      },
    };
  }
}

/** Reads the history from its key, outside any turn. */
export function historyIn(entity: Entity | undefined): History {
  return entity === undefined ? [] : (JSON.parse(plainOf(entity, codeShape).history) as History);
}

export function pieceCountOf({ bytes }: Bundle): number {
  return Math.ceil(bytes / pieceBytes);
}

export function pieceOf(source: Uint8Array, index: number): Uint8Array {
  return new Uint8Array(source.subarray(index * pieceBytes, (index + 1) * pieceBytes));
}

export function pieceName({ id }: Bundle, index: number): EntityName {
  return `${prefix}${id}/${index}`;
}
