/**
 * A call chain lists the entities whose handlers led to a nested call, outermost first. A stateless
 * function locks no entity, so nobody waits for it. Its entry has a special prefix, and counts only
 * towards the chain's depth.
 */
import type { CallMetadata } from "../../model/call-metadata.ts";
import { LatticeError } from "../../model/error.ts";
import type { EntityName } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";

/**
 * The prefix that marks a stateless function's entry in a call chain. No function name can start
 * with it.
 */
const holdsNothing = "~";
/** The prefix that marks an entity which the rest of the chain may enter again. */
const mayBeRead = "^";

/**
 * The parts of a turn (one run of a handler) that determine the call chain of the nested calls that
 * it makes.
 */
export interface AskingTurn {
  readonly name: EntityName;
  readonly isStateless: boolean;
  readonly request: { readonly metadata: Pick<CallMetadata, "chain"> };
}

/**
 * Returns the call chain for a handler's nested calls: the entities whose calls led to the handler,
 * followed by its own entity.
 */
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
  return isMarked(link) ? link.slice(1) : link;
}

/**
 * Marks an entry that queries may enter again: that of a query, or any above a search. That is
 * harmless, because they wait for no lock of the chain and can call only queries.
 */
export function readable(link: string): string {
  return isMarked(link) ? link : mayBeRead + link;
}

function isMarked(link: string): boolean {
  return link.startsWith(holdsNothing) || link.startsWith(mayBeRead);
}

/** The error for a chain of calls that re-enters an entity that it has already locked. */
export function reentry(name: string, chain: readonly string[]): LatticeError {
  return new LatticeError(
    "invalid_argument",
    `${name} is already held by this chain of calls (${chain.map(entityOf).join(" → ")}): it would wait for ` +
      `itself; pass what the call needs from that key in its input, use ctx.send, or move the work into one handler`,
  );
}

export function tooDeep(label: string): LatticeError {
  return new LatticeError(
    "invalid_argument",
    `${label}: calls may be nested at most ${limits.callDepthMax} deep; end the recursion, or let a handler go on with ctx.send`,
  );
}
