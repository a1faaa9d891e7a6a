/**
 * The TLS certificate that a node shows its clients, given as PEM text or files. Files are reread
 * periodically, so that a renewed certificate is used without a restart. If the new one is
 * unusable, that is logged and the current one stays.
 */
import { createSecureContext } from "node:tls";
import { LatticeError } from "../../model/error.ts";
import { expiriesIn, type CertificateExpiry } from "../../platform/node/certificate-expiry.ts";
import { readTextFile } from "../../platform/node/text-file.ts";
import type { Logger, Platform, Timer, Timers } from "../../platform/platform.ts";

/** A TLS key and certificate, each as PEM text or the path of a PEM file. */
export interface CertificateSource {
  readonly key: string;
  /** The certificate, followed by any intermediate certificates. */
  readonly cert: string;
}

/** A TLS key and certificate as PEM text. */
export interface KeyPair {
  readonly key: string;
  readonly cert: string;
}

const lookIntervalMs = 10_000;

export class Certificate {
  readonly #source: CertificateSource;
  readonly #timers: Pick<Timers, "after">;
  readonly #logger: Logger;
  #pair: KeyPair;
  #expiries: readonly CertificateExpiry[];
  #renewed: ((pair: KeyPair) => void) | undefined;
  #timer: Timer | undefined;
  /** The last error in reloading the certificate, kept so that it is logged only once. */
  #problem = "";

  /**
   * Loads the key and certificate.
   * @throws LatticeError `invalid_argument` if they cannot be read or used
   */
  constructor(source: CertificateSource, world: Pick<Platform, "timers" | "logger">) {
    this.#source = source;
    this.#timers = world.timers;
    this.#logger = world.logger;
    try {
      this.#pair = { key: textOf(source.key), cert: textOf(source.cert) };
      createSecureContext(this.#pair);
      this.#expiries = expiriesIn(this.#pair.cert);
    } catch (cause) {
      const remedy = "key and cert must be PEM texts or files, and belong together";
      const message = `startNode: tls: ${messageOf(cause)}: ${remedy}`;
      throw new LatticeError("invalid_argument", message, { cause });
    }
  }

  /** The key and certificate currently in use. */
  get pair(): KeyPair {
    return this.#pair;
  }

  /** The certificates of the chain that is in use, in the order in which they expire. */
  get expiries(): readonly CertificateExpiry[] {
    return this.#expiries;
  }

  /**
   * Polls the key and certificate files, and calls `renewed` with each new valid pair. Returns a
   * function that stops polling.
   */
  watch(renewed: (pair: KeyPair) => void): () => void {
    this.#renewed = renewed;
    this.#lookLater();
    return () => {
      this.#renewed = undefined;
      this.#timer?.cancel();
    };
  }

  #lookLater(): void {
    if (isPem(this.#source.key) && isPem(this.#source.cert)) return;
    this.#timer = this.#timers.after(lookIntervalMs, () => {
      this.look();
      this.#lookLater();
    });
  }

  /**
   * Rereads the key and certificate files, and switches to them if they have changed and are valid.
   */
  look(): void {
    const { key, cert } = this.#source;
    try {
      const pair = { key: textOf(key), cert: textOf(cert) };
      if (pair.key !== this.#pair.key || pair.cert !== this.#pair.cert) {
        createSecureContext(pair);
        this.#expiries = expiriesIn(pair.cert);
        this.#pair = pair;
        this.#renewed?.(pair);
        this.#logger.info("uses the renewed certificate");
      }
      this.#problem = "";
    } catch (error) {
      const problem = messageOf(error);
      if (problem === this.#problem) return;
      this.#problem = problem;
      this.#logger.warn("the new certificate cannot be used: goes on with the present one", {
        problem,
      });
    }
  }
}

/**
 * Returns PEM text as it is, or reads it from a file. The files are small, so a synchronous read is
 * cheap.
 */
function textOf(source: string): string {
  if (isPem(source)) return source;
  let text: string;
  try {
    // PEM is ASCII, and the remarks around its blocks may be in any encoding.
    text = readTextFile(source, { isLenient: true });
  } catch (cause) {
    throw new Error(`${source} cannot be read: ${messageOf(cause)}`, { cause });
  }
  // TLS would accept an empty file, and then fail every handshake.
  if (text === "") throw new Error(`${source} is empty`);
  return text;
}

function isPem(text: string): boolean {
  return text.includes("-----BEGIN ");
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
