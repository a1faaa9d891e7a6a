/**
 * One running `watch()`: its target, its link, and the last known value. Incoming differences are
 * applied to that value, so successive values share their unchanged parts.
 */
import { sameValue } from "../codec/same-value.ts";
import { decodeValue } from "../codec/value-bytes.ts";
import { LatticeError } from "../model/error.ts";
import { broadcastsOperation } from "../model/readings.ts";
import type { Value } from "../model/value.ts";
import type { Timer } from "../platform/platform.ts";
import { applyDifference } from "../wire/difference.ts";
import type { ChangeMessage, SnapshotMessage } from "../wire/messages.ts";
import type { LatestValue } from "./latest-value.ts";
import type { NodeLink } from "./node-link.ts";
import type { SyncRounds } from "./sync-rounds.ts";

/** The target of a `watch()` subscription. */
export interface WatchTarget {
  readonly functionName: string;
  readonly key: string;
  readonly partition: number;
  readonly isStateless: boolean;
  /** The name of the watched query, or "" for the whole state. */
  readonly field: string;
  readonly query: boolean;
  readonly input: Uint8Array;
  /** The principal on whose behalf a node watches, if any. */
  readonly principal: string | undefined;
  readonly maxUpdatesPerSecond: number | undefined;
  readonly readsAny: boolean;
}

export class WatchSession {
  readonly id: number;
  readonly target: WatchTarget;
  readonly values: LatestValue<unknown>;
  /** The link on which the watch is subscribed; `undefined` while it looks for a node. */
  link: NodeLink | undefined = undefined;
  /** The routing-table slots of the nodes tried since the last back-off. */
  tried: readonly number[] = [];
  /** Whether the node may forward the subscription, if it does not serve the key. */
  isForwarded = false;
  failures = 0;
  /** Why a node last ended the subscription, until the next value arrives. */
  problem = "";
  retryTimer: Timer | undefined = undefined;
  /** The state of `sync()`, from its first use on. */
  syncs: SyncRounds | undefined = undefined;
  readonly #saysDegraded: boolean;
  #version = "";
  #value: Value | undefined;
  #isShown = false;

  constructor(id: number, target: WatchTarget, values: LatestValue<unknown>, saysDegraded = false) {
    this.#saysDegraded = saysDegraded;
    this.id = id;
    this.target = target;
    this.values = values;
  }

  /**
   * Subscribes at a node. The request states the known version, so that the node only needs to send
   * the difference.
   */
  subscribe(link: NodeLink, forward = this.isForwarded): void {
    this.link = link;
    this.isForwarded = forward;
    link.send({ type: "watch", id: this.id, ...this.target, resume: this.#version, forward });
    link.noteInput(this.target.input.length);
    this.syncs?.restart();
  }

  /**
   * Applies a snapshot or change; false if it does not fit the known version, and a new snapshot is
   * needed.
   */
  take(message: SnapshotMessage | ChangeMessage): boolean {
    const before = this.#value;
    try {
      if (message.type === "snapshot") {
        const { value } = message;
        this.#value = value.length === 0 ? undefined : decodeValue(value);
      } else {
        if (message.base !== this.#version) throw new LatticeError("internal", "another base");
        this.#value = applyDifference(this.#value, decodeValue(message.difference));
      }
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
      this.#version = "";
      return false;
    }
    this.#version = message.version;
    this.failures = 0;
    this.problem = "";
    this.tried = [];
    if (message.type === "snapshot" && this.target.field === broadcastsOperation) {
      // An empty one only says that the node has taken the watch.
      if (this.#value !== undefined) this.values.push(this.#value, message.value.length);
      return true;
    }
    // Another node has versions of its own, and sends a result that this side may have already.
    const isNews = !this.#isShown || !this.target.query || !sameValue(this.#value as Value, before);
    this.#isShown = true;
    if (isNews) this.#show(message);
    return true;
  }

  #show({ degraded }: SnapshotMessage | ChangeMessage): void {
    this.values.push(this.#saysDegraded ? { value: this.#value, degraded } : this.#value);
  }
}
