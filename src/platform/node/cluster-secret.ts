/**
 * How two nodes prove to each other that they know the cluster's secret, which itself never
 * travels. Each side draws a nonce; a proof is an HMAC over both nonces, the role of the one who
 * proves, and the encrypted channel between them. So a recorded proof is worth nothing, a proof
 * cannot be sent back to its maker, and nobody can sit between two nodes and pass proofs on.
 */
import { createHmac, hkdfSync, randomBytes, timingSafeEqual } from "node:crypto";

/** Rises when proofs are made in another way. */
const proofVersion = 1;
const hash = "sha256";
const keyBytes = 32;
const nonceBytes = 32;
const noncePattern = /^[\w-]{43}$/;

export type LinkRole = "dialling" | "accepting";

/** What both ends of one connection know, and nobody else's connection has. */
export interface ProofFacts {
  /** Nonces of the two sides. */
  readonly dialling: string;
  readonly accepting: string;
  /** Key material of the TLS session (RFC 9266); empty without TLS. */
  readonly channel: Uint8Array;
}

export class ClusterSecret {
  readonly #keys: readonly Uint8Array[];

  /** @param secrets the present one first; while it is being changed, the previous one too */
  constructor(secrets: readonly string[], cluster: string) {
    const purpose = `latticework node link ${proofVersion} ${cluster}`;
    this.#keys = secrets.map(
      (secret) => new Uint8Array(hkdfSync(hash, secret, "", purpose, keyBytes)),
    );
  }

  /** For one connection only. */
  nonce(): string {
    return randomBytes(nonceBytes).toString("base64url");
  }

  /** One proof for each secret, because this side does not know which of them the other has. */
  prove(role: LinkRole, facts: ProofFacts): readonly string[] {
    return this.#keys.map((key) => digest(key, role, facts).toString("base64url"));
  }

  /** Whether the other side, in its `role`, knows one of the secrets. */
  isProven(role: LinkRole, facts: ProofFacts, proofs: readonly string[]): boolean {
    if (!noncePattern.test(facts.dialling) || !noncePattern.test(facts.accepting)) return false;
    const given = proofs.map((proof) => Buffer.from(proof, "base64url"));
    return this.#keys.some((key) => {
      const wanted = digest(key, role, facts);
      return given.some(
        (proof) => proof.length === wanted.length && timingSafeEqual(proof, wanted),
      );
    });
  }
}

function digest(key: Uint8Array, role: LinkRole, facts: ProofFacts): Buffer {
  return createHmac(hash, key)
    .update(`${role} ${facts.dialling} ${facts.accepting} `)
    .update(facts.channel)
    .digest();
}
