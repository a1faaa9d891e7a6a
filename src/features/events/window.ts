/** Flow control: how many calls with events may wait in an outbox, and for which keys. */
import { entityName, splitEntityName, type EntityName } from "../../model/ids.ts";
import type { Entity } from "../../state/entity.ts";
import { outboxBytesMax, sendBytes, type SendLoad } from "../../state/envelope/outbox.ts";
import { carriesEvent, eventCallsMax } from "../../state/envelope/feed.ts";
import type { SendRequest } from "../../state/envelope/send.ts";
import { followerOfRelay, followOperation, relayFunction } from "./messages.ts";
import type { EventServices } from "./services.ts";

/** The number of calls in the window to a key's sources. */
const sourcesWindow = 128;
/** A key may take this fraction of what is still free in the first half of a window. */
const keyShare = 1 / 8;
const noLoad: SendLoad = { count: 0, bytes: 0 };

/**
 * The part of an outbox that one following function may use. Events take at most half of an
 * outbox's bytes, divided equally among the followers.
 *
 * A call cannot be withdrawn, so a stuck key keeps the room that it has. Each key's share therefore
 * shrinks as the window fills (Choudhury and Hahne's dynamic thresholds), and the second half of
 * the window is reserved for keys that have no call in it.
 */
export class Window {
  readonly #outbox: Entity["outbox"];
  readonly #max: SendLoad;
  #load: SendLoad;
  /** The loads of the keys that this commit sends to, including its own calls. */
  readonly #changed = new Map<EntityName, SendLoad>();

  private constructor(outbox: Entity["outbox"], name: string, max: SendLoad) {
    this.#outbox = outbox;
    this.#max = max;
    this.#load = outbox.loadsBy(windowOf).get(name) ?? noLoad;
  }

  static ofFollower(
    { outbox }: Entity,
    follower: string,
    followerCount: number,
    { buggify: { eventWindow = Infinity } }: EventServices,
  ): Window {
    const count = Math.min((eventWindow * 2) / keyShare, eventCallsMax / followerCount);
    const bytes = outboxBytesMax / 2 / followerCount;
    return new Window(outbox, follower, { count: Math.ceil(count), bytes });
  }

  /** The window for the calls by which a restored key renews its subscriptions. */
  static toSources({ outbox }: Entity, { buggify }: EventServices): Window {
    const count = Math.ceil(buggify.eventWindow ?? sourcesWindow);
    return new Window(outbox, followOperation, { count, bytes: outboxBytesMax / 4 });
  }

  /** How many more calls fit into the window. */
  get room(): number {
    const { count, bytes } = this.#load;
    return bytes < this.#max.bytes ? Math.max(0, this.#max.count - count) : 0;
  }

  get isHalfEmpty(): boolean {
    return this.#load.count <= this.#max.count / 2 && this.#load.bytes <= this.#max.bytes / 2;
  }

  /**
   * Whether the calls to a key take less than `fraction` of that key's share, and there is room to
   * keep another one if it fails.
   */
  admits(target: EntityName, fraction = 1): boolean {
    const { parked } = this.#outbox;
    if (parked.bytes > 0 && parked.isFullFor(splitEntityName(target).functionName)) return false;
    const own = this.#loadOf(target);
    const isBelow = (measure: keyof SendLoad): boolean =>
      own[measure] < (this.#max[measure] / 2 - this.#load[measure]) * keyShare * fraction;
    return own.count === 0 ? this.room > 0 : isBelow("count") && isBelow("bytes");
  }

  add(call: SendRequest): void {
    const target = targetOf(call);
    this.#load = plus(this.#load, call);
    this.#changed.set(target, plus(this.#loadOf(target), call));
  }

  #loadOf(target: EntityName): SendLoad {
    return this.#changed.get(target) ?? this.#outbox.loadsBy(eventTargetOf).get(target) ?? noLoad;
  }
}

function plus({ count, bytes }: SendLoad, call: SendRequest): SendLoad {
  return { count: count + 1, bytes: bytes + sendBytes(call) };
}

function targetOf({ functionName, key }: SendRequest): EntityName {
  return entityName(functionName, key);
}

function eventTargetOf(call: SendRequest): EntityName | undefined {
  return carriesEvent(call) ? targetOf(call) : undefined;
}

/** Names the window that a call counts toward, if any. */
function windowOf(call: SendRequest): string | undefined {
  if (call.functionName === relayFunction) return followerOfRelay(call.key);
  if (call.operation === followOperation) return followOperation;
  return carriesEvent(call) ? call.functionName : undefined;
}
