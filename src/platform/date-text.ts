/** Formats milliseconds since the epoch as a UTC date, such as `2026-01-31`. */
export function dateText(wallMs: number): string {
  return new Date(wallMs).toISOString().slice(0, 10);
}
