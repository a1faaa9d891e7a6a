/** Turns a change of a member's record into events for operators. */
import { isLive, type Member } from "../../membership/member.ts";
import type { Happening } from "./event-publisher.ts";

/**
 * Returns the events for a change of a member's record, in reporting order. Most changes cause one
 * event, and some none.
 */
export function memberEvents(member: Member, previous: Member | undefined): readonly Happening[] {
  // The record of an earlier boot says nothing about this one.
  const before = previous?.boot === member.boot ? previous : undefined;
  const events: Happening[] = [];
  const change = isLive(member) ? livingEvent(member, before) : endedEvent(member, previous);
  if (change !== undefined) events.push(change);
  if (isLive(member) && member.leaving && before?.leaving !== true) {
    events.push({ type: "member.leaving", node: member.id });
  }
  const damping = isLive(member) ? dampingEvent(member, before) : undefined;
  if (damping !== undefined) events.push(damping);
  return events;
}

function dampingEvent(
  { id: node, restarts, damped }: Member,
  before: Member | undefined,
): Happening | undefined {
  if (damped === (before?.damped ?? false)) return undefined;
  return damped ? { type: "member.resting", node, restarts } : { type: "member.rested", node };
}

function livingEvent(
  { id: node, boot, address, status }: Member,
  before: Member | undefined,
): Happening | undefined {
  if (status === before?.status) return undefined;
  if (status === "suspect") return { type: "member.suspected", node };
  if (before?.status === "suspect" || before?.status === "dead") {
    return { type: "member.refuted", node, was: before.status };
  }
  return { type: "member.joined", node, boot, address };
}

function endedEvent(
  { id: node, boot, status }: Member,
  previous: Member | undefined,
): Happening | undefined {
  if (status === previous?.status) return undefined;
  if (status === "dead") return { type: "member.dead", node };
  if (status === "gone") return { type: "member.forgotten", node, boot };
  // A newcomer hears of everybody who left within a day: that is history, not an event.
  return previous === undefined ? undefined : { type: "member.left", node };
}
