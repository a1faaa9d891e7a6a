/**
 * Refuses a write for which an entry of the index would begin to fail, because every search that needs
 * the entry would then fail too. The values that the check computes are kept for the index.
 */
import { DataError } from "../../model/data-error.ts";
import type { LatticeError } from "../../model/error.ts";
import type { EntityName, WriterId } from "../../model/ids.ts";
import type { HybridTime } from "../../model/time.ts";
import { LogThrottle } from "../../runtime/diagnostics/log-throttle.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import { logThrown, messageOf, nothing, turnError } from "../../runtime/turns/turn-failures.ts";
import { turnLogger } from "../../runtime/turns/turn-log.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { Entity } from "../../state/entity.ts";
import { computeValues, valuesOfDraft, type Computed } from "./indexed-values.ts";
import { hasFailed, type Row } from "./query/row.ts";

/** The most keys whose values wait for the index. The values of further keys are computed again. */
const waitingMax = 16_384;

/** The values that a key has if a certain commit is its latest change. That commit may never be made. */
interface Checked {
  readonly registered: RegisteredFunction;
  readonly computed: Computed;
  readonly hybridTime: HybridTime;
  readonly writer: WriterId;
  /** A merge may change a key without changing its time. */
  readonly othersCount: number;
}

export class CheckedWrites {
  readonly #runtime: Runtime;
  readonly #storedRow: (functionName: string, key: string) => Row | undefined;
  readonly #throttle: LogThrottle;
  #waiting = new Map<EntityName, Checked>();
  #older = new Map<EntityName, Checked>();

  constructor(runtime: Runtime, storedRow: (functionName: string, key: string) => Row | undefined) {
    this.#runtime = runtime;
    this.#storedRow = storedRow;
    this.#throttle = new LogThrottle(runtime.platform.timers, runtime.platform.logger);
  }

  /** @throws LatticeError `invalid_argument` or `too_large` */
  check(turn: Turn): void {
    const { isInternal, function: registered } = turn.operation;
    const draft = turn.draft!;
    if (isInternal || !draft.writesFields) return;
    const { functionName, key, name } = turn.request.address;
    const former = (): Row | undefined => {
      const values = this.#waiting.get(name)?.computed.values;
      return values ? { key, values } : this.#storedRow(functionName, key);
    };
    const computed = valuesOfDraft(draft, registered, { former });
    if (computed.reason === "index") this.#refuseNewFailure(turn, computed);
    const { entity, hybridTime, writer } = draft;
    // A time that follows from the key's own, and not from the clock, may be given to another commit.
    const isUnique = hybridTime > entity.hybridTime + 1;
    if (computed.reason !== undefined || !isUnique || this.#waiting.size >= waitingMax) return;
    const othersCount = commitsOfOthers(entity, writer);
    this.#waiting.set(name, { registered, computed, hybridTime, writer, othersCount });
  }

  /** Returns a key's values, if they were computed for its latest change. */
  take(entity: Entity, registered: RegisteredFunction): Computed | undefined {
    const { name, hybridTime } = entity;
    const checked = this.#waiting.get(name) ?? this.#older.get(name);
    if (checked?.registered !== registered || checked.hybridTime !== hybridTime) return undefined;
    this.#waiting.delete(name);
    this.#older.delete(name);
    const isSame = commitsOfOthers(entity, checked.writer) === checked.othersCount;
    return isSame && entity.stateBytes > 0 ? checked.computed : undefined;
  }

  /** Drops the values that the index has not taken, such as those of aborted turns. Call it every second. */
  dropOld(): void {
    if (this.#waiting.size + this.#older.size === 0) return;
    this.#older = this.#waiting;
    this.#waiting = new Map();
  }

  /** An entry that already fails for a key does not stop its writes, one of which may repair it. */
  #refuseNewFailure(turn: Turn, after: Computed): void {
    const draft = turn.draft!;
    const registered = turn.operation.function;
    const isNew = draft.hasExpired || draft.isDeleted;
    const before = failedNamesOf(isNew ? {} : computeValues(draft.entity, registered));
    const names = failedNamesOf(after).filter((name) => !before.includes(name));
    if (names.length === 0) return;
    const { error } = before.length === 0 ? after : valuesOfDraft(draft, registered, { names });
    throw this.#refusal(turn, names[0]!, error);
  }

  #refusal(turn: Turn, name: string, error: unknown): LatticeError {
    const { platform, settings } = this.#runtime;
    const lead = "the new state cannot be indexed";
    if (DataError.is(error))
      return turnError(turn, error.code, `${lead}: ${error.problem}; ${nothing}`);
    if (this.#throttle.admits(`${turn.operation.function.name} index failed`))
      logThrown(turnLogger(turn, platform.logger), `index.${name} refused a write`, error);
    // The error may quote the state.
    const why = settings.exposeErrors ? ` (${messageOf(error)})` : "";
    const advice = "let it return null for such a state, or write another";
    const message = `${lead}: index.${name} throws${why}; ${advice}; ${nothing}`;
    return turnError(turn, "invalid_argument", message);
  }
}

/** The names of the entries that have failed. */
function failedNamesOf({ values = {}, unindexed = [] }: Computed): string[] {
  return unindexed.filter((name) => hasFailed({ key: "", values, unindexed }, name));
}

function commitsOfOthers({ context }: Entity, writer: WriterId): number {
  if (context.writerCount === 1 && context.get(writer) > 0) return 0;
  const { pairs } = context;
  let count = 0;
  for (let at = 0; at < pairs.length; at += 2) if (pairs[at] !== writer) count += pairs[at + 1]!;
  return count;
}
