/** `2026-12-24 17:40:48`, in the zone of this machine; Sweden writes it so. */
export function timeText(at: number): string {
  return new Date(at).toLocaleString("sv-SE");
}
