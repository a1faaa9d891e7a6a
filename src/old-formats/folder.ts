/** Reads what earlier releases stored in a data folder. Their records of keys need no change. */
import { without } from "./without.ts";

/** Up to format 6, a node's identity said how far its cluster had got in a rolling upgrade. */
const retired = ["stage", "stage10", "stage11", "stage12", "stage13", "upgrade"];

/** Returns the record of who owns a data folder in today's form. */
export function currentIdentity<T extends object>(stored: T): T {
  return without(stored, retired);
}
