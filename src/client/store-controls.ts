/** What the stores need of a client beyond its public interface. */
import type { WatchRequest } from "../definition/calling/watch.ts";
import type { CallGate } from "./call-gate.ts";

/** The property under which a client has its `StoreControls`. It is the same in every bundle. */
export const storeControls = Symbol.for("latticework.storeControls");

export type Gate = Pick<CallGate, "pause" | "resume" | "follow">;

export interface StoreControls {
  /** Returns the client's gate. Stores bring its class, so that bundles without them lack it. */
  useGate(create: typeof CallGate): Gate;
  /** The `sync` of each live list for which calls with `awaitWatches` wait. */
  readonly awaitedLists: Set<() => Promise<void>>;
  whyNoValue(request: WatchRequest): string;
}
