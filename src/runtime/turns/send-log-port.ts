/** What turns know of the log in which new sends wait (`outbox/README.md`). */
import type { StateCommit } from "../../state/commit.ts";
import type { LoggedLoad } from "../../state/envelope/outbox.ts";
import type { EntityAddress } from "./entity-address.ts";
import type { Turn } from "./turn.ts";

export interface SendLogPort {
  /** The sends of a key that are in the log. They count against the room of its outbox. */
  loadOf(address: EntityAddress): LoggedLoad | undefined;
  /** Returns the commit that takes the place of a turn's, whose sends may then be in the log. */
  take(turn: Turn, commit: StateCommit): StateCommit;
}
