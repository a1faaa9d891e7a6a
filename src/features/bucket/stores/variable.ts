/** Returns the value of the first of these environment variables that is not empty. */
export function variable(...names: readonly string[]): string | undefined {
  return names.map((name) => process.env[name]?.trim() ?? "").find((value) => value !== "");
}
