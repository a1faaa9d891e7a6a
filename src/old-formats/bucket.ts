/** Reads what earlier releases stored in a bucket. Their data objects need no change. */
import { without } from "./without.ts";

interface StoredHead {
  readonly genesis: string;
  readonly owner?: { readonly genesis: string } | undefined;
}

/** Returns a head in today's form. Version 0.3.0 kept an earlier cluster's owner when it claimed one. */
export function currentHead<T extends StoredHead>(stored: T): T {
  return stored.owner?.genesis === stored.genesis ? stored : without(stored, ["owner"]);
}

/** Returns an instant in today's form. Up to format 4, it said how far a rolling upgrade had got. */
export function currentInstant<T extends object>(stored: T): T {
  return without(stored, ["stages", "upgradedAt"]);
}
