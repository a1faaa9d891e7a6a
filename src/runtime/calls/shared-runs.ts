/**
 * Lets the copies of a call share its run. `latticework/http` sends a copy when it hears nothing,
 * which may only mean that a proxy holds back the signs of life. Copies may enter at any node, so
 * they meet here, where the call runs. They take no place in a key's queue, and get the same answer.
 *
 * A call names itself in `ageId`, which nodes of every version pass on. A run is shared only within
 * that one call, so it has begun after the call did, and is as fresh as the call may expect.
 */
import { sameBytes } from "../../codec/same-bytes.ts";
import { sameValue } from "../../codec/same-value.ts";
import { unconnectedSuffix, type NodeId } from "../../model/ids.ts";
import type { Principal } from "../../model/principal.ts";
import type { Value } from "../../model/value.ts";
import type { Clock } from "../../platform/platform.ts";
import { TransientMap } from "../../platform/transient-map.ts";
import {
  replyFlags,
  type CallMessage,
  type FailureMessage,
  type ReplyMessage,
} from "../../wire/messages.ts";
import { isInternalName } from "../registry/internal-name.ts";
import type { CallUnderWay, Origin } from "./served-call.ts";

/** At most this many requests wait for one run. Further ones are served like other calls. */
const requestsMax = 64;
/** After a run of this length, a copy may be on its way. */
const slowRunMs = 50;

/** Whether a call comes straight from `latticework/http`. The calls that it makes inherit its `ageId`. */
export function mayHaveCopies({ metadata: { ageId, chain, path } }: CallMessage): boolean {
  return ageId !== "" && ageId.endsWith(unconnectedSuffix) && chain.length === 0 && path === "";
}

export class SharedRuns {
  readonly clock: Clock;
  /** The runs that a copy may still join, by their `ageId`. */
  readonly open = new TransientMap<string, SharedRun>();

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /**
   * Has a call wait for the run of which it is a copy, or else begins one.
   * @param begin runs the call, and answers the origin that it is given
   */
  serve(
    call: CallMessage,
    origin: Origin,
    begin: (origin: Origin) => CallUnderWay | undefined,
  ): CallUnderWay | undefined {
    const { ageId } = call.metadata;
    const known = this.open.get(ageId);
    if (known !== undefined)
      return known.admits(call, origin) ? known.add(call.id, origin) : begin(origin);
    const run = new SharedRun(this, call, origin, this.clock.now());
    const first = run.add(call.id, origin);
    run.underWay = begin(run);
    if (run.isOpen) this.open.set(ageId, run);
    return run.underWay && first;
  }
}

/** Stands in for the origins of all requests that wait for one run. */
export class SharedRun implements Origin {
  readonly node: NodeId;
  readonly principal: Principal | undefined;
  underWay: CallUnderWay | undefined = undefined;
  /** Whether a copy may still join. */
  isOpen = true;
  readonly #runs: SharedRuns;
  readonly #call: CallMessage;
  readonly #begunAt: number;
  readonly #requests: SharingRequest[] = [];
  #hasHadCopy = false;

  constructor(runs: SharedRuns, call: CallMessage, origin: Origin, now: number) {
    this.node = origin.node;
    this.principal = origin.principal;
    this.#runs = runs;
    this.#call = call;
    this.#begunAt = now;
  }

  /** Whether a call is a true copy. A caller can make up any `ageId`, so that alone proves nothing. */
  admits(call: CallMessage, { principal }: Origin): boolean {
    // A search leaves out what the grants do not cover. Other calls have passed their check by now.
    const usesGrants = isInternalName(call.operation);
    return (
      this.#requests.length < requestsMax &&
      sameValue(meaningOf(this.#call), meaningOf(call)) &&
      sameBytes(this.#call.input, call.input) &&
      (!usesGrants || sameValue(this.principal?.grants as unknown as Value, principal?.grants))
    );
  }

  add(id: number, origin: Origin): SharingRequest {
    const request = new SharingRequest(this, id, origin, this.#requests.length > 0);
    this.#hasHadCopy ||= request.isCopy;
    this.#requests.push(request);
    return request;
  }

  /** Cancels one request. The run goes on for as long as another waits for it. */
  cancel(request: SharingRequest): void {
    const index = this.#requests.indexOf(request);
    if (index < 0) return;
    if (this.#requests.length === 1) return this.underWay?.cancel();
    this.#requests.splice(index, 1);
    request.origin.done(request.id);
  }

  /**
   * Returns whether to store this failure, so that a duplicate request cannot rerun the handler.
   * A failure is stored if the run was slow or has already had a duplicate. It is never stored under
   * an idempotency key, because a later call with that key may want another try.
   */
  noteFailure(): boolean {
    const isSlow = this.#runs.clock.now() - this.#begunAt >= slowRunMs;
    const isRecorded = (this.#hasHadCopy || isSlow) && this.#call.metadata.number > 0;
    if (!isRecorded && this.#call.metadata.caller !== "") this.#close();
    return isRecorded;
  }

  done(): void {
    this.#close();
    for (const { origin, id } of this.#requests) origin.done(id);
  }

  answer(message: ReplyMessage | FailureMessage): void {
    for (const { origin, id, isCopy } of this.#requests.splice(0)) {
      if (!isCopy) origin.answer(message);
      else if (message.type === "failure") origin.answer({ ...message, id });
      else origin.answer({ ...message, id, flags: message.flags | replyFlags.fromDedupe });
    }
  }

  #close(): void {
    this.isOpen = false;
    const { open } = this.#runs;
    const { ageId } = this.#call.metadata;
    if (open.get(ageId) === this) open.delete(ageId);
  }
}

export class SharingRequest implements CallUnderWay {
  readonly id: number;
  readonly origin: Origin;
  readonly isCopy: boolean;
  readonly #run: SharedRun;

  constructor(run: SharedRun, id: number, origin: Origin, isCopy: boolean) {
    this.#run = run;
    this.id = id;
    this.origin = origin;
    this.isCopy = isCopy;
  }

  cancel(): void {
    this.#run.cancel(this);
  }
}

/** Returns all that a call's answer depends on, apart from its input. */
function meaningOf(call: CallMessage): Value {
  const { caller, number, principal, acks = "", whenSplit = "", readFrom } = call.metadata;
  const { functionName, key, operation, degradedAllowed } = call;
  const options = [acks, whenSplit, readFrom, degradedAllowed];
  return [functionName, key, operation, caller, number, principal, ...options];
}
