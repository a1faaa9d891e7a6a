/**
 * Builds and parses the caller id of a call from an outbox, such as `@k3f…:cart/alice`. It combines
 * the id of the writer that numbered the call (usually one term of a primary) with the name of the
 * sending entity. The asks of a trigger, such as a timer, have a caller id of the same form.
 */
import type { EntityName, WriterId } from "../../model/ids.ts";
import type { SendId } from "../../state/envelope/send.ts";

const mark = "@";
/** Begins the caller ids of triggers. No writer id has a sign. */
const triggerMark = `${mark}-`;

/**
 * Caches the caller-id prefix for each recent writer id. A writer id identifies a source of
 * commits, and a node has one for each partition that it leads.
 */
const prefixes = new Map<WriterId, string>();
const prefixesMax = 4_096;

export function outboxCaller(entity: EntityName, writer: WriterId): string {
  let prefix = prefixes.get(writer);
  if (prefix === undefined) {
    if (prefixes.size === prefixesMax) prefixes.clear();
    prefix = `${mark}${writer.toString(36)}:`;
    prefixes.set(writer, prefix);
  }
  return prefix + entity;
}

/**
 * Extracts the sending entity from the caller id of an outbox call. Returns `undefined` for a
 * client's caller id.
 */
export function outboxSender(caller: string): EntityName | undefined {
  if (!caller.startsWith(mark)) return undefined;
  const colon = caller.indexOf(":");
  return colon < 0 ? undefined : caller.slice(colon + 1);
}

/** @param series identifies a trigger, or a series of them, among those of its entity */
export function triggerCaller(entity: EntityName, series: string): string {
  return `${triggerMark}${series}:${entity}`;
}

/** Returns the caller id for the asks of the sends or triggers that come after the failed one `number`. */
export function callerAfter(caller: string, number: number): string {
  const colon = caller.indexOf(":");
  return `${caller.slice(0, colon)}.${number.toString(36)}${caller.slice(colon)}`;
}

/** Formats the id of a sent call as users see it. */
export function sendIdText({ writer, number }: SendId): string {
  return `${writer.toString(36)}-${number.toString(36)}`;
}

/** Parses the result of `sendIdText`. Returns `undefined` for anything else. */
export function sendIdOf(text: unknown): SendId | undefined {
  const parts = /^([\da-z]{1,11})-([\da-z]{1,11})$/.exec(String(text));
  if (parts === null) return undefined;
  return { writer: parseInt(parts[1]!, 36), number: parseInt(parts[2]!, 36) };
}
