/** The findings of `scripts/compare-types.ts` that break no program, each with its reason. A release empties the list. */
export const acceptedChanges: readonly string[] = [];
