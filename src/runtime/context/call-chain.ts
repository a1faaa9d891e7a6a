/**
 * The chain of a call: the turns around it, outermost first, by the names of their entities. A
 * function without state holds no entity, so nobody waits for it: its link is marked, and only
 * counts towards the depth of the chain.
 */
import type { CallMetadata } from "../../model/call-metadata.ts";
import type { EntityName } from "../../model/ids.ts";

/** First character of a link of a function without state; no function's name can start with it. */
const holdsNothing = "~";

/** A turn that asks. */
export interface AskingTurn {
  readonly name: EntityName;
  readonly isStateless: boolean;
  readonly request: { readonly metadata: Pick<CallMetadata, "chain"> };
}

/** The chain for the calls that it makes. */
export function chainFrom({ name, isStateless, request }: AskingTurn): readonly string[] {
  return [...request.metadata.chain, isStateless ? `${holdsNothing}${name}` : name];
}

/** Whether the turn of this link holds its entity until it is answered. */
export function isHeld(link: string): boolean {
  return !link.startsWith(holdsNothing);
}

/** The entity that the link is of. */
export function entityOf(link: string): EntityName {
  return isHeld(link) ? link : link.slice(holdsNothing.length);
}
