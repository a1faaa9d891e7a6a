/**
 * Matches a W3C `traceparent` (https://www.w3.org/TR/trace-context/) of version 00:
 *
 *     00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01
 *        trace id                         span id          flags
 *
 * A trace covers all the work that one cause led to, and a span is one step of it.
 * Each step passes its own span id to whatever it calls, as the parent.
 */
const pattern = /^00-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}$/;

/**
 * Matches a traceparent of a version after 00. Later versions start the same way and may continue
 * after a dash; "ff" is not a version.
 */
const laterPattern =
  /^(?!00|ff)[0-9a-f]{2}-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}(-|$)/;
/** The trace flags defined for `traceparent` version 00: sampled, and random trace id. */
const knownFlags = 0x03;
/** The "sampled" flag, the only one that is kept from a traceparent of a later version. */
const sampled = 0x01;

/** The length of a trace id in hexadecimal digits. */
export const traceIdDigits = 32;
export const spanIdDigits = 16;
const traceIdAt = 3;
const spanIdAt = traceIdAt + traceIdDigits + 1;
const flagsAt = spanIdAt + spanIdDigits + 1;
export const traceparentLength = flagsAt + 2;

/** Whether `text` is a W3C traceparent of version 00; ids of only zeros are invalid. */
export function isTraceparent(text: unknown): text is string {
  return typeof text === "string" && text !== "" && pattern.test(text);
}

/**
 * Converts a `traceparent` header, possibly of a later version, to version 00. `undefined` for a
 * malformed one: the standard then requires a new trace.
 */
export function readTraceparent(header: string): string | undefined {
  const isLater = laterPattern.test(header);
  if (!isLater && !isTraceparent(header)) return undefined;
  const flags = parseInt(header.slice(flagsAt, flagsAt + 2), 16) & (isLater ? sampled : knownFlags);
  return traceparentOf(traceIdOf(header), spanIdOf(header), `0${flags}`);
}

/**
 * Returns the flags of a new trace: "01" if it is sampled, else "00".
 * @param share the fraction of new traces to sample, 0 … 1
 */
export function firstFlags(traceId: string, share: number): string {
  if (share === 1) return "01";
  return parseInt(traceId.slice(-8), 16) < share * 2 ** 32 ? "01" : "00";
}

/** Returns the trace id of a valid traceparent. */
export function traceIdOf(traceparent: string): string {
  return traceparent.slice(traceIdAt, traceIdAt + traceIdDigits);
}

/** Returns the span id of a valid traceparent. */
export function spanIdOf(traceparent: string): string {
  return traceparent.slice(spanIdAt, spanIdAt + spanIdDigits);
}

/**
 * Returns the last two hex digits of a `traceparent`: the sampled flag, and flags of later
 * versions.
 */
export function traceFlagsOf(traceparent: string): string {
  return traceparent.slice(flagsAt);
}

export function traceparentOf(traceId: string, spanId: string, flags: string): string {
  return `00-${traceId}-${spanId}-${flags}`;
}
