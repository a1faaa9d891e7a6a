/** Spares a watched page or `queryMany` the queries whose earlier results still hold (`watch/tracking`). */
import { decodeValue, encodeValue } from "../../../codec/value-bytes.ts";
import { noBytes } from "../../../model/empty.ts";
import type { Value } from "../../../model/value.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { NodeRequest } from "../../../runtime/operations.ts";
import { watchFeature } from "../../watch/feature.ts";
import type { NestedQuery } from "../../watch/tracking/nested-queries.ts";
import type { ReadTag } from "../../watch/tracking/read-tags.ts";
import type { Batch, KeyOutcome } from "./batch.ts";

export class ReusedKeys {
  readonly #queries: ReadonlyMap<string, NestedQuery>;

  private constructor(queries: ReadonlyMap<string, NestedQuery>) {
    this.#queries = queries;
  }

  static async among(
    runtime: Runtime,
    { request, batch }: { readonly request: NodeRequest; readonly batch: Omit<Batch, "keys"> },
    listed: readonly string[],
  ): Promise<ReusedKeys> {
    const { functionName, timeoutMs } = request;
    const { requester: metadata, query: operation, input, where } = batch;
    const keys = [...new Set(listed)];
    const call = { metadata, functionName, operation, input, where, timeoutMs };
    const queries = await runtime.use(watchFeature).nested.plan(call, keys);
    return new ReusedKeys(new Map(keys.map((key, at) => [key, queries[at]!])));
  }

  /** Returns the outcome of a key whose query need not run. */
  outcomeOf(key: string): KeyOutcome | undefined {
    const query = this.#queries.get(key)!;
    if (query.type !== "reused") return undefined;
    return query.value.length === 0 ? { type: "ok", bytes: 0 } : new ReusedOutcome(query.value);
  }

  /** Returns the tags under which the queries of the other keys run. */
  tagsOf(keys: readonly string[]): ReadTag[] {
    return keys.flatMap((key) => {
      const query = this.#queries.get(key)!;
      return query.type === "run" ? query.tag : [];
    });
  }

  /** Keeps the result of a key's query, if that has run under its tag and succeeded. */
  keep(key: string, outcome: KeyOutcome | undefined): void {
    const query = this.#queries.get(key)!;
    if (query.type !== "run" || outcome?.type !== "ok") return;
    query.keep?.(outcome.result === undefined ? noBytes : encodeValue(outcome.result));
  }
}

/** An outcome that is decoded when it is read, which never happens if it does not fit into the page. */
class ReusedOutcome {
  readonly type = "ok";
  readonly bytes: number;
  readonly #value: Uint8Array;

  constructor(value: Uint8Array) {
    this.bytes = value.length;
    this.#value = value;
  }

  get result(): Value {
    return decodeValue(this.#value.slice());
  }
}
