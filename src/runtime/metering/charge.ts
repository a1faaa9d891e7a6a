/** Work that is billed although it is no turn. */
import type { EntityAddress } from "../turns/entity-address.ts";

/** What a part of a task, or a computation in a thread, has used for a principal. */
export interface Charge {
  readonly address: EntityAddress;
  readonly principal: string;
  readonly calls?: number;
  readonly failures?: number;
  readonly cpuMs?: number;
}
