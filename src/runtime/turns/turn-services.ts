/** What turns need from the node. */
import type { OwnAcks } from "../../model/acks.ts";
import { hybridTimeToMs } from "../../model/time.ts";
import type { Value } from "../../model/value.ts";
import type { NodePlatform } from "../../platform/platform.ts";
import { upkeepDefault, type Upkeep } from "../../state/draft.ts";
import type { LoggedLoad } from "../../state/envelope/outbox.ts";
import type { Registry } from "../registry/registry.ts";
import type { Calls, Moves, Store } from "./ports.ts";
import type { EntityAddress } from "./entity-address.ts";

export interface TurnServices {
  readonly registry: Registry;
  readonly store: Store;
  readonly calls: Calls;
  /** Returns what takes the place of `calls` for watched queries, if a feature provides that. */
  readonly watchedCalls?: () => Calls | undefined;
  /** Returns the sends of a key that are in notes. They count against the room of its outbox. */
  readonly loggedSends?: (address: EntityAddress) => LoggedLoad | undefined;
  readonly values: ValueCodec;
  readonly platform: Omit<NodePlatform, "loopDelay">;
  readonly settings: TurnSettings;
  /** Delays the moves of partitions while handlers run. It is absent if partitions never move. */
  readonly moves?: Moves;
}

/** Encodes values as bytes and decodes them. */
export interface ValueCodec {
  /** Encodes a value that has already been validated. */
  encode(value: Value): Uint8Array;
  /**
   * Decodes a value.
   * @throws LatticeError `invalid_argument` if the bytes are not a valid encoding.
   */
  decode(bytes: Uint8Array, depthMax?: number): Value;
}

export interface TurnSettings extends Upkeep {
  /** How many copies must hold a change if neither the call nor the function sets `acks`. */
  readonly acksDefault: OwnAcks;
  /**
   * The number of owners per partition in a large enough cluster, and so the number of copies that
   * `acks: "all"` promises.
   */
  readonly replicas: number;
  /** Whether this node has a data folder, even one that it cannot write to. */
  readonly hasDisk: boolean;
  /** Whether callers see the messages of errors that handlers throw. */
  readonly exposeErrors: boolean;
  /** Share of the traces started here that are marked as sampled, 0 … 1. */
  readonly traceShare: number;
  /** Whether to check even the invariants that cost too much for production. */
  readonly checksAll: boolean;
}

export const turnSettingsDefault: TurnSettings = {
  acksDefault: "kept",
  replicas: 3,
  hasDisk: false,
  exposeErrors: true,
  traceShare: 1,
  checksAll: true,
  ...upkeepDefault,
};

/** The cluster's time in milliseconds. */
export function clusterMs({ store, platform }: Pick<TurnServices, "store" | "platform">): number {
  return hybridTimeToMs(store.timeAt(platform.clock.now()));
}
