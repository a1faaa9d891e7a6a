/** The version of this package. A constant, because a bundled node has no `package.json` to read. */
export const version = "0.9.0";

/** The oldest cluster format that this version runs in. It finishes any upgrade to it at once. */
export const oldestFormat = 12;

/** The newest cluster format that this version knows (`runtime/cluster/format-steps.ts`). */
export const newestFormat = 13;
