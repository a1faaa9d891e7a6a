/** How stores recognize the client of a test cluster. */
import type { Timers } from "../platform/platform.ts";
import type { Client } from "./client.ts";

/** The property under which such a client has its `Simulation`. */
export const simulation = Symbol.for("latticework.simulation");

export interface Simulation<F> {
  /** A client that does not advance virtual time. A store always waits, so time would run away. */
  readonly client: Client<F>;
  readonly timers: Pick<Timers, "after">;
}
