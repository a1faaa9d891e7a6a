/** The findings of `scripts/compare-types.ts` that break no program, each with its reason. A release empties the list. */
export const acceptedChanges: readonly string[] = [
  // It was an error type for reserved and duplicate names, for which `defineFunction` throws.
  "Definition: gives what programs cannot read",
  "Definition: refuses what programs passed",
  // They differ only for a function of the type `any`, whose handle now has every member.
  "Handle: gives what programs cannot read",
  "Handle: refuses what programs passed",
  "HttpHandle: gives what programs cannot read",
  "HttpHandle: refuses what programs passed",
  // Only the release's own overloads lack the new ones. Wrappers fit: see `definitions.test-d.ts`.
  "typeof defineFunction.with: is now optional",
  "typeof defineFunction: refuses what programs passed",
];
