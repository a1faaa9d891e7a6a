/** The version of this package. A constant, because a bundled node has no `package.json` to read. */
export const version = "0.10.0";

/**
 * The one protocol that this version speaks. It covers the layout and the meaning of every message,
 * of the routes that the commands use, and of all that replicas store. Only releases that share it
 * can run together.
 */
export const protocol = 17;

/** The formats that this version writes. It reads all earlier ones, and refuses later ones. */
export const storedFormats = { folder: 7, bucket: 5, backup: 14 } as const;
