/** Formats a local time as `2026-12-24 17:40:48`, which is the format of the Swedish locale. */
export function timeText(at: number): string {
  return new Date(at).toLocaleString("sv-SE");
}
