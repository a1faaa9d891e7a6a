/** The sizes of the two tables that are compared, and the names of the operations on them. */

export const rowCounts = { small: 1_000, large: 400_000 } as const;

export function operationName(call: string, rowCount: number): string {
  return `${call} at ${rowCount.toLocaleString("en-US")} rows`;
}
