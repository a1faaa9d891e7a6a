/**
 * The head holds fingerprints of the cluster's secrets, so that a node without them does not take the
 * prefix by mistake. They cannot stop an attacker, who could edit the head.
 */
import { scryptSync } from "node:crypto";
import type { Head, Owner } from "../format/head.ts";

/** The hash is slow, in case a secret is not random. Each start pays about 15 ms for it. */
const cost = 4_096;
const fingerprintBytes = 6;

export class Fingerprints {
  readonly #secrets: readonly string[];
  #last: Pick<Owner, "salt" | "fingerprints"> | undefined;

  constructor(secrets: readonly string[]) {
    this.#secrets = secrets;
  }

  /** This node's fingerprints for a head. A prefix keeps its salt, the id of its first cluster. */
  for({ owner, genesis }: Pick<Head, "owner" | "genesis">): Pick<Owner, "salt" | "fingerprints"> {
    const salt = owner?.salt ?? genesis;
    const hash = (secret: string): string =>
      scryptSync(secret, salt, fingerprintBytes, { cost }).toString("hex");
    if (this.#last?.salt !== salt) this.#last = { salt, fingerprints: this.#secrets.map(hash) };
    return this.#last;
  }
}
