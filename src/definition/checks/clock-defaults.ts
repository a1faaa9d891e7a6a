/* eslint-disable no-restricted-globals -- users' defaults read this very clock, not the platform's */
/**
 * The means to find defaults that depend on the clock. With such a default, an old row would read
 * differently on each node, or on each day.
 */
import type { Value } from "../../model/value.ts";

/** 400 days, an hour, a minute, a second and a millisecond, so that each part of a date changes. */
export const clockShiftMs = 400 * 86_400_000 + 3_661_001;

const temporalClocks = [
  "instant",
  "zonedDateTimeISO",
  "plainDateTimeISO",
  "plainDateISO",
  "plainTimeISO",
];
type TemporalClock = (zone?: unknown) => { add(duration: object): unknown };

/** Runs synchronous code while `Date` and `Temporal.Now` show a time that is `ms` later. */
export function withClockShifted<T>(ms: number, run: () => T): T {
  const RealDate = Date;
  const now = (): number => RealDate.now() + ms;
  const shifted = new Proxy(RealDate, {
    get: (real, name): unknown => (name === "now" ? now : Reflect.get(real, name)),
    construct: (real, given, target): object =>
      Reflect.construct(real, given.length === 0 ? [now()] : given, target) as object,
  });
  const { Temporal } = globalThis as { Temporal?: { Now: Record<string, TemporalClock> } };
  const clocks = Temporal?.Now ?? {};
  const real = temporalClocks.map((name) => [name, clocks[name]!] as const);
  // Unlike an assignment, this does not throw where the built-ins are frozen.
  Reflect.set(globalThis, "Date", shifted);
  for (const [name, read] of real)
    Reflect.set(clocks, name, (zone?: unknown) => read(zone).add({ milliseconds: ms }));
  try {
    return run();
  } finally {
    Reflect.set(globalThis, "Date", RealDate);
    for (const [name, read] of real) Reflect.set(clocks, name, read);
  }
}

/** The wait ends after this many readings too, because a test may have stopped the clock. */
const clockReadingsMax = 100_000;

/** Waits for the next millisecond. `.default(Date.now)` holds the real function, which no shift reaches. */
export function waitForClockTick(): void {
  const began = Date.now();
  for (let count = 0; count < clockReadingsMax && Date.now() === began; count += 1);
}

/** When each schema was first given to a field, in milliseconds since the epoch. */
const declaredAt = new WeakMap<object, number>();
/** How long before that a module may have computed the schema's defaults. */
const loadingMs = 10_000;
/** Earlier times come from the fake clock of a test, and would equal ordinary defaults such as 0. */
const realTimeMin = 1e12;

export function noteDeclared(schema: object): void {
  if (!declaredAt.has(schema)) declaredAt.set(schema, Date.now());
}

/**
 * Whether a default is the time at which its schema was declared, as with `.default(Date.now())`, in
 * milliseconds, in seconds or as an ISO text. It is constant, but only until the code is loaded again.
 */
export function isTimeOfLoading(schema: object, filled: Value): boolean {
  const at = declaredAt.get(schema) ?? 0;
  const isThen = (ms: number): boolean => at > realTimeMin && ms <= at && ms > at - loadingMs;
  if (typeof filled === "number") return isThen(filled) || isThen(filled * 1_000);
  return (
    typeof filled === "string" && /^\d{4}-\d\d-\d\dT/.test(filled) && isThen(Date.parse(filled))
  );
}
