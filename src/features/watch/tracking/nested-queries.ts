/**
 * The caller's side of reuse. Gives each nested query of a watched query a tag of its own, keeps its
 * result, and uses it again in a later run if the host knows of no change. The host checks that afterward.
 */
import { encodeBase64 } from "../../../codec/base64.ts";
import { encodeValue } from "../../../codec/value-bytes.ts";
import type { CallMetadata } from "../../../model/call-metadata.ts";
import type { Value } from "../../../model/value.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { Interests } from "./interests.ts";
import { KeptResults } from "./kept-results.ts";
import {
  hostOf,
  runOf,
  runTagOf,
  sealedTagBelow,
  seriesOf,
  tagBelow,
  type ReadTag,
} from "./read-tags.ts";
import { reuseOperation, reuseWaitMs, type Reused } from "./requests.ts";
import { within } from "./within.ts";

/** The share of a call's time that it may wait for the host, so that it can still run afterward. */
const waitShare = 1 / 4;

/** A call of one query, on any number of keys. */
export interface NestedCall {
  /** Its tag is that of the calling query, and must be divisible. */
  readonly metadata: Pick<CallMetadata, "readTag" | "principal" | "chain">;
  readonly functionName: string;
  readonly operation: string;
  readonly input: Uint8Array;
  /** The conditions that the keys must meet, if a search has found them. */
  readonly where?: unknown;
  readonly timeoutMs: number;
}

export type NestedQuery =
  /** The value is encoded. Decode a copy, because bytes within a result share its memory. */
  | { readonly type: "reused"; readonly value: Uint8Array }
  /** The query must run under this tag. If `keep` is present, it wants the encoded result. */
  | { readonly type: "run"; readonly tag: ReadTag; readonly keep?: (value: Uint8Array) => void };

/** The part that this node has in the reuse of one run. */
interface RunReuse {
  /** Resolves with the results that the run may reuse. */
  readonly offered: Promise<ReadonlySet<ReadTag>>;
  readonly reused: Reused[];
  /** Whether the host has yet to ask for `reused`. It would not learn of any later reuse. */
  isOpen: boolean;
}

export class NestedQueries {
  readonly kept: KeptResults;
  readonly #runtime: Runtime;
  readonly #interests: Interests;
  readonly #prefix: string;
  readonly #runs = new Map<ReadTag, RunReuse>();
  #count = 0;

  /** @param prefix is unique to this process, because a call that is retried may run on several nodes */
  constructor(runtime: Runtime, interests: Interests, prefix: string) {
    this.#runtime = runtime;
    this.#interests = interests;
    this.#prefix = prefix;
    this.kept = new KeptResults(runtime.platform);
  }

  /** Decides for each key whether its query must run. Only a run's first kept result waits for the host. */
  plan(call: NestedCall, keys: readonly string[]): NestedQuery[] | Promise<NestedQuery[]> {
    const scope = scopeOf(call);
    const run = runOf(call.metadata.readTag);
    const results = this.kept.of(scope);
    const candidates = keys.map((key) => {
      const result = results?.get(key);
      return result !== undefined && runOf(result.tag) !== run ? result : undefined;
    });
    const decide = (valid?: ReadonlySet<ReadTag>): NestedQuery[] =>
      candidates.map((result, at) => {
        if (result !== undefined && valid?.has(result.tag) === true)
          return { type: "reused", value: result.value };
        if (result !== undefined) this.kept.delete(result.tag);
        return this.#toRun(call, scope, keys[at]!);
      });
    const tags = candidates.flatMap((result) => result?.tag ?? []);
    return tags.length === 0 ? decide() : this.#take(call, tags).then(decide);
  }

  /** Ends the reuse of a run on this node, and returns what it has reused, if that is known. */
  endReuse(run: ReadTag): Reused[] | null {
    const reused = this.#runs.get(run)?.reused ?? null;
    this.#interests.release([reuseTagOf(run)]);
    return reused;
  }

  /** Returns those of the results that a call may reuse, and notes that it has. */
  async #take(call: NestedCall, tags: readonly ReadTag[]): Promise<Set<ReadTag>> {
    const caller = call.metadata.readTag;
    const run = runTagOf(caller);
    const reuse = this.#runs.get(run) ?? this.#beginReuse(run, call.timeoutMs);
    const offered = await reuse.offered;
    const taken = reuse.isOpen ? tags.filter((tag) => offered.has(tag)) : [];
    if (taken.length > 0) reuse.reused.push([caller, taken]);
    return new Set(taken);
  }

  #beginReuse(run: ReadTag, timeoutMs: number): RunReuse {
    const reuse = { offered: this.#askHost(run, timeoutMs), reused: [], isOpen: true };
    this.#runs.set(run, reuse);
    this.#interests.hold(reuseTagOf(run), () => {
      reuse.isOpen = false;
      this.#runs.delete(run);
    });
    return reuse;
  }

  async #askHost(run: ReadTag, timeoutMs: number): Promise<Set<ReadTag>> {
    const { requests, scheduler, self } = this.#runtime;
    const tags = this.kept.inSeriesOf(run);
    const waitMs = Math.min(reuseWaitMs, timeoutMs * waitShare);
    const asked = requests.ask(hostOf(run), reuseOperation, [self, run, tags], {
      timeoutMs: waitMs,
    });
    const answers = await within(scheduler, waitMs, asked);
    return new Set(tags.filter((_, at) => answers?.[at]));
  }

  #toRun(call: NestedCall, scope: string, key: string): NestedQuery {
    const caller = call.metadata.readTag;
    const { operations } = this.#runtime.registry.find(call.functionName);
    const isTransaction = operations.get(call.operation)?.isTransaction === true;
    if (!this.kept.reserve())
      return { type: "run", tag: isTransaction ? sealedTagBelow(caller) : caller };
    const name = `${this.#prefix}.${(++this.#count).toString(36)}`;
    const tag = isTransaction ? sealedTagBelow(caller, name) : tagBelow(caller, name);
    let isHeld = true;
    this.#interests.hold(tag, () => {
      isHeld = false;
      this.kept.release(tag);
    });
    const keep = (value: Uint8Array): void => {
      if (isHeld) this.kept.set(scope, key, { tag, value });
    };
    return { type: "run", tag, keep };
  }
}

/** The tag under which a node holds a `RunReuse`. A write may fire that of the run itself. */
function reuseTagOf(run: ReadTag): ReadTag {
  return tagBelow(run, "(reuse)");
}

/** Names all that a result depends on besides its key and what it reads. */
function scopeOf({ metadata, functionName, operation, input, where }: NestedCall): string {
  const { readTag, principal, chain } = metadata;
  const conditions = where === undefined ? "" : encodeBase64(encodeValue(where as Value));
  const watched = [hostOf(readTag), seriesOf(readTag), principal, chain];
  return JSON.stringify([watched, functionName, operation, encodeBase64(input), conditions]);
}
