/** The version of this package. A constant, because a bundled node has no `package.json` to read. */
export const version = "0.3.0";
