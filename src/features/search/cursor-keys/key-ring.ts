/** Encrypts and decrypts cursors with the secrets that this node knows. README.md has the rules. */
import { hash53 } from "../../../codec/hash53.ts";
import { LatticeError } from "../../../model/error.ts";
import { Siv } from "../../../platform/node/siv.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import { answering, type RequestName } from "../../../runtime/operations.ts";
import { exchange, storeOperations } from "./key-store.ts";

/** Asks a node for the secrets that it knows. */
const knownOperation: RequestName<null, readonly string[]> = "(cursor-secrets)";
/** The first character of an encrypted cursor. No plain one of a search or a table begins with it. */
const sealedMark = "e";
/** A cursor is padded to a multiple of this, so that nearly all have the same length. */
const blockBytes = 128;
/** How long a node waits for secrets before it does without them. */
const patienceMs = 1_000;
const storeAgainMs = 5_000;
/** How many cursors a node remembers as fitting none of the cluster's secrets. */
const foreignMax = 4_096;

/** The answer of a method that cannot wait, while the node fetches secrets. */
export const notYet = Symbol("not yet");

export function isSealed(cursor: string): boolean {
  return cursor.startsWith(sealedMark);
}

export class KeyRing {
  readonly #runtime: Runtime;
  /** The ciphers by their secrets, which are sorted so that all nodes encrypt with the same first. */
  #ciphers = new Map<string, Siv>();
  /** The secret that this node proposes if the cluster has none. */
  #proposal: string | undefined;
  #isObtaining = false;
  /** By their hashes, the cursors that `openNow` could not decrypt, and whether the search for a secret has ended. */
  readonly #foreign = new Map<number, boolean>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  get operations() {
    return { ...storeOperations(this.#runtime), ...answering(knownOperation, () => this.#secrets) };
  }

  get #secrets(): string[] {
    return [...this.#ciphers.keys()];
  }

  /** Encrypts a plain cursor. It never fails. */
  async seal(cursor: string): Promise<string> {
    if (this.#ciphers.size === 0) await this.#obtain();
    return this.#sealed(cursor);
  }

  /** Like `seal`, for code that cannot wait. */
  sealNow(cursor: string): string | typeof notYet {
    if (this.#ciphers.size > 0) return this.#sealed(cursor);
    if (!this.#isObtaining) void this.#obtain();
    this.#isObtaining = true;
    return notYet;
  }

  /** Begins to fetch the secrets that the cluster has, so that no turn has to be interrupted for them. */
  fetch(): void {
    if (this.#ciphers.size === 0) void this.#learn(() => this.#ciphers.size > 0, null);
  }

  #sealed(cursor: string): string {
    const [cipher] = this.#ciphers.values();
    const json = Buffer.from(cursor, "base64url");
    const padded = Buffer.alloc(Math.ceil(json.length / blockBytes) * blockBytes, " ");
    json.copy(padded);
    return sealedMark + textOf(cipher!.encrypt(padded));
  }

  /**
   * Returns the plain form of any cursor, or `undefined` if none of the cluster's secrets fits.
   * @throws LatticeError `unavailable` if the stored secrets are needed, and cannot be read
   */
  async open(cursor: string): Promise<string | undefined> {
    if (!isSealed(cursor)) return cursor;
    let plain: string | undefined;
    const isOpened = (): boolean => (plain ??= this.#opened(cursor)) !== undefined;
    if (!isOpened() && !(await this.#learn(isOpened, null))) {
      const message = "page: the cursor cannot be read now, because its key has no majority";
      throw new LatticeError("unavailable", message, { retryAfterMs: patienceMs });
    }
    return plain;
  }

  /** Like `open` for an encrypted cursor, for code that cannot wait. */
  openNow(cursor: string): string | undefined | typeof notYet {
    const plain = this.#opened(cursor);
    if (plain !== undefined) return plain;
    const id = hash53(cursor);
    const hasEnded = this.#foreign.get(id);
    if (hasEnded !== undefined) return hasEnded ? undefined : notYet;
    if (this.#foreign.size >= foreignMax) this.#foreign.clear();
    this.#foreign.set(id, false);
    void this.open(cursor).then(
      (found) => (found === undefined ? this.#foreign.set(id, true) : this.#foreign.delete(id)),
      () => this.#foreign.delete(id),
    );
    return notYet;
  }

  #opened(cursor: string): string | undefined {
    const bytes = Buffer.from(cursor.slice(sealedMark.length), "base64url");
    for (const cipher of this.#ciphers.values()) {
      const plain = cipher.decrypt(bytes);
      if (plain !== undefined) return textOf(plain);
    }
    return undefined;
  }

  /** Gets a first secret from the store or from a peer, or else uses its own. */
  async #obtain(): Promise<void> {
    const { ids } = this.#runtime.platform;
    // Outside simulations, two ids have 252 bits from the system's secure generator.
    const proposal = (this.#proposal ??= ids.unique() + ids.unique());
    const hasSecret = (): boolean => this.#ciphers.size > 0;
    await this.#learn(hasSecret, proposal);
    if (hasSecret()) return;
    this.#add([proposal]);
    this.#keepStoring();
  }

  /**
   * Asks the store and all peers for their secrets, until `isEnough` holds. Returns false if it does
   * not, and the store has not answered.
   */
  async #learn(isEnough: () => boolean, proposal: string | null): Promise<boolean> {
    const { requests } = this.#runtime;
    const stored = exchange(this.#runtime, [this.#secrets, proposal], patienceMs);
    const known = requests.peers.map((node) =>
      requests.ask(node, knownOperation, null, { timeoutMs: patienceMs }),
    );
    await new Promise<unknown>((resolve) => {
      const take = (secrets: readonly string[]): void => {
        this.#add(secrets);
        if (isEnough()) resolve(undefined);
      };
      void Promise.allSettled([stored, ...known].map((one) => one.then(take))).then(resolve);
    });
    return isEnough() || stored.then(() => true).catch(() => false);
  }

  #keepStoring(): void {
    const { scheduler } = this.#runtime;
    exchange(this.#runtime, [this.#secrets, null], storeAgainMs).then(
      (secrets) => this.#add(secrets),
      () => scheduler.after(storeAgainMs, () => this.#keepStoring()),
    );
  }

  #add(secrets: readonly string[]): void {
    const all = [...new Set([...this.#secrets, ...secrets])].sort();
    this.#ciphers = new Map(all.map((one) => [one, this.#ciphers.get(one) ?? new Siv(one)]));
  }
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("base64url");
}
