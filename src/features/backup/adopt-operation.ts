/**
 * The internal operation with which imports and restores write a whole state into an entity. It
 * never overwrites a later change, so it is safe to repeat without deduplication.
 */
import { decodeValue } from "../../codec/value-bytes.ts";
import { expireOperation } from "../../definition/expiry.ts";
import { LatticeError } from "../../model/error.ts";
import type { HybridTime } from "../../model/time.ts";
import type { Value } from "../../model/value.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { draftOperation, type TurnOperation } from "../../runtime/operations.ts";
import type { Draft } from "../../state/draft.ts";
import {
  claimsField,
  expiryField,
  followedField,
  timersField,
} from "../../state/crdt/field-tag.ts";
import { withUndeclared } from "../../state/undeclared-fields.ts";
import type { Adoption, WholeState } from "../../state/whole-state.ts";
import { followAgain } from "../events/pump.ts";
import type { TimerDriver } from "../timers/timer-driver.ts";
import { acquire } from "../unique/acquire.ts";
import { hasClaims, type Claims } from "../unique/claims.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { adoptState, type LoadStep } from "./load-rows.ts";
import type { StagedLoads } from "./staged-loads.ts";

export const adoptOperation = "(adopt)";

/**
 * `claims kept` is `written`, for a key whose unique values may not fit its new state. `only claims
 * differ` is `same`, for a key with unique values that an unedited export lacks.
 */
export type AdoptResult = Adoption | "claims kept" | "only claims differ";

/** The input of the operation that writes an imported state into an entity. */
export interface AdoptInput {
  readonly state: WholeState;
  /**
   * State last changed before this time is overwritten even by an older import. 0 turns this off.
   */
  readonly before: HybridTime;
  /** Whether to report the outcome without writing anything. */
  readonly isDryRun: boolean;
  /**
   * Whether more keys will be imported. If so, this key's timers are delayed, so that they do not
   * call keys that are still missing.
   */
  readonly isOneOfMany: boolean;
  /** Whether any visible state counts as a later change, however old it is. */
  readonly isOnlyIfEmpty?: boolean;
  /** Whether a state without unique values is known to have none. */
  readonly isUnedited?: boolean;
  readonly load?: LoadStep;
}

/**
 * Creates the operation that writes an imported state into an entity.
 * @param timers delays an imported entity's timers, which may be overdue and would otherwise
 *   fire before the remaining keys are imported
 */
export function adoptionOperation(
  services: Runtime,
  staged: StagedLoads,
  timers: Pick<TimerDriver, "hold" | "prolongHold">,
): TurnOperation {
  const begin = ({ request }: Turn): AdoptInput => {
    // Only nodes send this operation, so its input is trusted.
    const input = decodeValue(request.input) as Value & AdoptInput;
    if (input.isOneOfMany && !input.isDryRun) timers.prolongHold();
    return input;
  };
  const finish = (turn: Turn, { state: { fields }, isOneOfMany }: AdoptInput): void => {
    if (isOneOfMany && (timersField in fields || expiryField in fields)) timers.hold(turn.name);
    followAgain(turn, services, (fields[followedField] ?? {}) as Readonly<Record<string, string>>);
  };
  const adopt = (draft: Draft, turn: Turn): AdoptResult | Promise<AdoptResult> => {
    // As with a handler, a refusal depends on the state that the turn has read.
    turn.hasRun = true;
    const input = begin(turn);
    const { entity } = draft;
    const isTaken = entity.stateBytes > 0 && !entity.hasExpired(services.expiryNow());
    if (input.isOnlyIfEmpty === true && isTaken && !entity.isReserved) return "later";
    try {
      const state = replacing(input.state, turn, services);
      const { isDryRun, load } = input;
      const before = isTaken ? input.before : cutoffForAbsent(turn, input, services);
      const adoption = adoptState(draft, state, { before, isDryRun, load, staged });
      if (adoption !== "written") return unwritten(adoption, draft, input);
      const writes = !isDryRun && load?.isLast !== false;
      if (writes) finish(turn, input);
      return secureClaims(turn, services, state, writes);
    } catch (error) {
      throw error instanceof LatticeError ? turn.refuse(error) : error;
    }
  };
  return draftOperation(services.registry, adopt, { mayCreate: true });
}

/** The result for a key that an import leaves as it is. */
function unwritten(
  adoption: Adoption,
  draft: Draft,
  { state, isUnedited }: AdoptInput,
): AdoptResult {
  const hasNone = isUnedited === true && state.about?.includes(claimsField) === false;
  return adoption === "same" && hasNone && hasClaims(draft.entity)
    ? "only claims differ"
    : adoption;
}

/**
 * `AdoptInput.before` for a key that does not exist. An undated state creates it, however recently it
 * was deleted or has expired.
 * @throws LatticeError `unavailable` until the `onExpire` of an expired key has seen its old state
 */
function cutoffForAbsent(
  { operation, name, draft }: Turn,
  { state, before, isDryRun, load }: AdoptInput,
  { expiryNow }: Runtime,
): HybridTime {
  if (state.changedAt > 0 || !isLive({ ...state, ...(load && { load }) }, expiryNow()))
    return before;
  const hasOnExpire = operation.function.operations.has(expireOperation);
  if (hasOnExpire && !isDryRun && draft!.entity.expiryTimer(expireOperation) !== undefined)
    throw new LatticeError("unavailable", `${name} has expired, and its onExpire has yet to run`);
  return Number.MAX_SAFE_INTEGER;
}

/** Whether a state holds anything and has not expired. Writing an expired one again would repeat `onExpire`. */
function isLive({ fields, load }: WholeState, now: number): boolean {
  if (load === undefined && Object.keys(fields).length === 0) return false;
  const expireAt = (fields[expiryField] as number | undefined) ?? 0;
  return expireAt === 0 || expireAt > now;
}

/**
 * Makes an imported state replace all fields of an expired entity. A live entity keeps the fields
 * that the import does not cover, also within records.
 */
function replacing(state: WholeState, { draft, operation }: Turn, services: Runtime): WholeState {
  const { entity } = draft!;
  if (state.about === undefined) return state;
  if (!entity.hasExpired(services.expiryNow()))
    return { ...state, fields: withUndeclared(state.fields, entity, operation.function.shape) };
  const held = Array.from(entity.contents.entries(false), ([field]) => field);
  return { ...state, about: [...state.about, ...held] };
}

/** Acquires the unique values of a state before it is committed. */
function secureClaims(
  turn: Turn,
  services: Runtime,
  { fields, about }: WholeState,
  writes: boolean,
): AdoptResult | Promise<AdoptResult> {
  const claims = fields[claimsField] as Claims | undefined;
  if (claims !== undefined && writes) return acquire(turn, services, claims).then(() => "written");
  const areKept = about?.includes(claimsField) === false && hasClaims(turn.draft!.entity);
  return areKept ? "claims kept" : "written";
}
