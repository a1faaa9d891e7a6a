/**
 * Joins two copies of an entity, and applies postponed operations whose predecessors are now
 * present.
 */
import { Contents } from "./crdt/contents.ts";
import { DedupeTable } from "./envelope/dedupe.ts";
import { DocumentSection } from "./documents/document-section.ts";
import type { EntityParts } from "./entity-parts.ts";
import { performCommit, applyDeferred } from "./operation-effects.ts";
import { Outbox } from "./envelope/outbox.ts";
import { Postponed } from "./postponed.ts";

/** Merges another copy of an entity into `mine`, which then holds the commits of both. */
export function mergeParts(mine: EntityParts, theirs: EntityParts): void {
  mergeContents(mine, theirs);
  mergeEnvelopes(mine, theirs);
  mergeApart("feedIfAny", mine, theirs);
  mergeApart("ledgerIfAny", mine, theirs);
  if (mine.ledgerIfAny?.fieldCount === 0) mine.ledgerIfAny = undefined;
  mine.raiseTime(theirs.hybridTime);
  mine.context.join(theirs.context);
  if (theirs.postponed !== undefined) {
    mine.postponed ??= new Postponed();
    mine.postponed.merge(theirs.postponed, theirs.incarnation >= mine.incarnation);
  }
  if (mine.postponed !== undefined) applyPostponed(mine, mine.postponed);
}

/**
 * Applies an entity's postponed commits and operations whose causal predecessors have now arrived.
 */
export function applyPostponed(parts: EntityParts, postponed: Postponed): void {
  applyDeferred(parts, postponed);
  postponed.dropCovered(parts.context);
  for (;;) {
    const next = postponed.takeNext(parts.context);
    if (next === undefined) break;
    performCommit(parts, next);
    applyDeferred(parts, postponed);
  }
  if (postponed.isEmpty) parts.postponed = undefined;
}

function mergeContents(mine: EntityParts, theirs: EntityParts): void {
  if (theirs.incarnation > mine.incarnation) {
    mine.incarnation = theirs.incarnation;
    mine.contents = theirs.contents.clone();
    mine.documentsIfAny = theirs.documentsIfAny?.clone();
    mine.postponed?.dropRemovals();
  } else if (theirs.incarnation === mine.incarnation) {
    mine.contents.merge(mine.context, theirs.contents, theirs.context);
    if (theirs.documentsIfAny !== undefined) {
      mine.documentsIfAny ??= new DocumentSection(mine.name);
      mine.documentsIfAny.merge(theirs.documentsIfAny);
    }
  }
}

/** Merges the call records and the outboxes, which survive an entity's deletion. */
function mergeEnvelopes(mine: EntityParts, theirs: EntityParts): void {
  if (mine.dedupeIfAny !== undefined || theirs.dedupeIfAny !== undefined) {
    mine.dedupeIfAny ??= new DedupeTable();
    if (theirs.dedupeIfAny !== undefined) mine.dedupeIfAny.merge(theirs.dedupeIfAny);
  }
  if (mine.outboxIfAny !== undefined || theirs.outboxIfAny !== undefined) {
    mine.outboxIfAny ??= new Outbox();
    mine.outboxIfAny.merge(mine.context, theirs.outboxIfAny ?? new Outbox(), theirs.context);
  }
}

function mergeApart(
  part: "feedIfAny" | "ledgerIfAny",
  mine: EntityParts,
  theirs: EntityParts,
): void {
  if (mine[part] === undefined && theirs[part] === undefined) return;
  (mine[part] ??= new Contents()).merge(
    mine.context,
    theirs[part] ?? new Contents(),
    theirs.context,
  );
}
