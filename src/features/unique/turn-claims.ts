/** Implements `ctx.claim` for one run of a handler. */
import { DataError } from "../../model/data-error.ts";
import { TurnPromise } from "../../runtime/context/turn-promise.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { acquire } from "./acquire.ts";
import { needsMajority } from "./candidate.ts";
import { checkClaimCount, claimsFor, type Claim, type Claims } from "./claims.ts";

export class TurnClaims {
  readonly #turn: Turn;
  readonly #runtime: Runtime;
  /** The claims that are under way, by name. */
  readonly #open = new Map<string, TurnPromise<void>>();
  /** The values of the claims that are under way, by name. */
  readonly #wanted = new Map<string, Claims>();

  constructor(turn: Turn, runtime: Runtime) {
    this.#turn = turn;
    this.#runtime = runtime;
  }

  claim(name: string, given: unknown): Promise<void> {
    const turn = this.#turn;
    const claims = claimsFor(turn.request.address.functionName, name, given);
    if (turn.draft!.isFork) throw turn.passOnRefusedWrite(needsMajority(turn));
    if (this.#open.has(name)) {
      const problem = `${name} is being claimed already: await that, or pass an array of values`;
      throw new DataError("invalid_argument", "ctx.claim", problem);
    }
    if (Object.keys(claims).length > 0) return this.#acquire(name, claims);
    this.#write(name, claims);
    return Promise.resolve();
  }

  /** Whether the turn has claimed a value, or is claiming it. */
  includes(id: string): boolean {
    const isWanted = [...this.#open.keys()].some((name) => id in this.#wanted.get(name)!);
    return isWanted || this.#turn.draft!.claims.has(id);
  }

  #acquire(name: string, claims: Claims): Promise<void> {
    const turn = this.#turn;
    const origin = { turn, platform: this.#runtime.platform, what: "ctx.claim" };
    const promise = new TurnPromise<void>(origin, (resolve, reject) => {
      acquire(turn, this.#runtime, claims)
        .then(() => new Promise<void>((goOn) => turn.resume(goOn)))
        .then(() => {
          this.#write(name, claims);
          this.#open.delete(name);
          resolve();
        })
        .catch((error: unknown) => {
          this.#open.delete(name);
          reject(error, { isHarmless: turn.isRevoked });
        });
    });
    this.#open.set(name, promise);
    this.#wanted.set(name, claims);
    return promise;
  }

  #write(name: string, claims: Claims): void {
    const held = this.#turn.draft!.claims;
    const former = [...held.keys()].filter((id) => (held.get(id) as unknown as Claim)[0] === name);
    checkClaimCount(held.size - former.length + Object.keys(claims).length);
    for (const [id, claim] of Object.entries(claims)) if (!held.has(id)) held.write(id, claim);
    for (const id of former) if (!(id in claims)) held.remove(id);
  }
}
