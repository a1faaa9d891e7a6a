/**
 * Lets two nodes prove to each other that they know the cluster's secret without sending it. Each
 * side generates a nonce. A proof is an HMAC over both nonces, the prover's role and the TLS
 * channel binding, so it cannot be replayed, reflected to its sender, or relayed between TLS
 * sessions.
 */
import { createHmac, hkdfSync, randomBytes, timingSafeEqual } from "node:crypto";

/** The version of the authentication scheme. Raise it when proofs are computed differently. */
const proofVersion = 1;
const hash = "sha256";
const keyBytes = 32;
const nonceBytes = 32;
const noncePattern = /^[\w-]{43}$/;

/** The HTTP header that carries nonces and proofs. */
export const proofHeader = "lattice-proof";

export type LinkRole = "dialling" | "accepting";

/** The values that bind an authentication proof to one connection. Both ends know them. */
export interface ProofFacts {
  /** The nonce of the side that opened the connection. */
  readonly dialling: string;
  readonly accepting: string;
  /** The TLS channel binding (RFC 9266), which ties a proof to one session; empty without TLS. */
  readonly channel: Uint8Array;
}

export class ClusterSecret {
  readonly #keys: readonly Uint8Array[];

  /**
   * Derives a key from each secret.
   * @param secrets the current secret, followed during a rotation by the previous one
   */
  constructor(secrets: readonly string[], cluster: string) {
    const purpose = `latticework node link ${proofVersion} ${cluster}`;
    this.#keys = secrets.map(
      (secret) => new Uint8Array(hkdfSync(hash, secret, "", purpose, keyBytes)),
    );
  }

  /** Generates a random nonce, which must be used for one connection only. */
  nonce(): string {
    return randomBytes(nonceBytes).toString("base64url");
  }

  /**
   * Returns HMACs that prove knowledge of the cluster secret: one for each configured secret,
   * because the peer may have any of them.
   */
  prove(role: LinkRole, facts: ProofFacts): readonly string[] {
    return this.#keys.map((key) => digest(key, role, facts).toString("base64url"));
  }

  /**
   * Whether the peer's `proofs` show that it knows one of the cluster secrets. `role` is the peer's
   * side of the connection.
   */
  isProven(role: LinkRole, facts: ProofFacts, proofs: readonly string[]): boolean {
    if (!noncePattern.test(facts.dialling) || !noncePattern.test(facts.accepting)) return false;
    return this.#hasAny(proofs, (key) => digest(key, role, facts));
  }

  /** Like `prove`, but for an operator's order. No proof of an order is that of a link. */
  proveOrder(order: string): readonly string[] {
    return this.#keys.map((key) => orderDigest(key, order).toString("base64url"));
  }

  isOrderProven(order: string, proofs: readonly string[]): boolean {
    return this.#hasAny(proofs, (key) => orderDigest(key, order));
  }

  #hasAny(proofs: readonly string[], digestBy: (key: Uint8Array) => Buffer): boolean {
    const given = proofs.map((proof) => Buffer.from(proof, "base64url"));
    return this.#keys.some((key) => {
      const wanted = digestBy(key);
      return given.some(
        (proof) => proof.length === wanted.length && timingSafeEqual(proof, wanted),
      );
    });
  }
}

function orderDigest(key: Uint8Array, order: string): Buffer {
  return createHmac(hash, key).update(`order ${order}`).digest();
}

function digest(key: Uint8Array, role: LinkRole, facts: ProofFacts): Buffer {
  return createHmac(hash, key)
    .update(`${role} ${facts.dialling} ${facts.accepting} `)
    .update(facts.channel)
    .digest();
}
