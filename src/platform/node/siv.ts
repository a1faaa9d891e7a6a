/**
 * Deterministic authenticated encryption: equal texts give equal results, and nothing else shows but
 * their length. This is the SIV construction (Rogaway and Shrimpton 2006) with HMAC-SHA256 and
 * AES-256-CTR, since Node.js does not offer the AES-SIV of RFC 5297. What it writes is handed out to
 * users, so the layout must not change: 16 bytes of the text's HMAC, then the encrypted text.
 */
import { createCipheriv, createHmac, hkdfSync, timingSafeEqual } from "node:crypto";

const tagBytes = 16;
const keyBytes = 32;

export class Siv {
  readonly #macKey: Uint8Array;
  readonly #cipherKey: Uint8Array;

  /** @param secret random text, from which both keys are derived */
  constructor(secret: string) {
    const keys = Buffer.from(hkdfSync("sha256", secret, "", "latticework siv 1", 2 * keyBytes));
    this.#macKey = keys.subarray(0, keyBytes);
    this.#cipherKey = keys.subarray(keyBytes);
  }

  encrypt(plain: Uint8Array): Uint8Array {
    const tag = this.#tagOf(plain);
    return Buffer.concat([tag, this.#crypt(tag, plain)]);
  }

  /** Returns `undefined` unless the bytes come from `encrypt` with the same secret. */
  decrypt(bytes: Uint8Array): Uint8Array | undefined {
    if (bytes.length < tagBytes) return undefined;
    const tag = bytes.subarray(0, tagBytes);
    const plain = this.#crypt(tag, bytes.subarray(tagBytes));
    return timingSafeEqual(tag, this.#tagOf(plain)) ? plain : undefined;
  }

  #tagOf(plain: Uint8Array): Uint8Array {
    return createHmac("sha256", this.#macKey).update(plain).digest().subarray(0, tagBytes);
  }

  /** In counter mode, encrypting and decrypting are the same. */
  #crypt(tag: Uint8Array, bytes: Uint8Array): Uint8Array {
    return createCipheriv("aes-256-ctr", this.#cipherKey, tag).update(bytes);
  }
}
