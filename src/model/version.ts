/** The version of this package. A constant, because a bundled node has no `package.json` to read. */
export const version = "0.7.0";

/** The newest cluster format that this version knows (`runtime/cluster/format-steps.ts`). */
export const newestFormat = 12;

/** From this cluster format on, backups carry its number, so that earlier releases refuse them. */
export const firstMarkedFormat = 12;
