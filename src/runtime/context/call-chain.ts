/**
 * A call chain lists the entities of the turns that led to a call, outermost first. A stateless
 * function locks no entity, so nobody waits for it: its entry is marked, and only counts towards
 * the chain's depth.
 */
import type { CallMetadata } from "../../model/call-metadata.ts";
import type { EntityName } from "../../model/ids.ts";

/**
 * The prefix that marks a stateless function's entry in a call chain. No function name can start
 * with it.
 */
const holdsNothing = "~";

/** The parts of a turn that determine the call chain of its asks. */
export interface AskingTurn {
  readonly name: EntityName;
  readonly isStateless: boolean;
  readonly request: { readonly metadata: Pick<CallMetadata, "chain"> };
}

/** Returns the call chain for a turn's asks: the turn's own chain, followed by its entity. */
export function chainFrom({ name, isStateless, request }: AskingTurn): readonly string[] {
  return [...request.metadata.chain, isStateless ? `${holdsNothing}${name}` : name];
}

/**
 * Whether an entry of a call chain stands for a locked entity, rather than a stateless function.
 */
export function isHeld(link: string): boolean {
  return !link.startsWith(holdsNothing);
}

/** Returns the entity name in an entry of a call chain. */
export function entityOf(link: string): EntityName {
  return isHeld(link) ? link : link.slice(holdsNothing.length);
}
