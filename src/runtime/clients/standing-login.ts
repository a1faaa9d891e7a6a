/**
 * Checks a login again after each deploy, and every minute unless it has an expiry. Otherwise a
 * revoked session would keep its access. WebSockets, event streams and editors all use this.
 */
import { LatticeError } from "../../model/error.ts";
import {
  keepsPermission,
  permissions,
  plainPrincipal,
  type Principal,
} from "../../model/principal.ts";
import type { Timer, Timers } from "../../platform/platform.ts";
import {
  AuthFailure,
  isBuiltIn,
  type Access,
  type Credentials,
  type FormerAuth,
} from "./access.ts";

const checkEveryMs = 60_000;
const secondTryMs = 1_000;
const secondTriesMax = 4;

export interface StandingLoginOptions {
  readonly access: Access;
  readonly timers: Timers;
  readonly credentials: Credentials;
  /** What `auth` has just returned for the credentials. */
  readonly principal: Principal;
  /** Whether the login mostly ends within a second, so that `auth` is not asked again before that. */
  readonly isBrief?: boolean;
  /** Whether the login may be that of a guest, for whom `auth` makes up a new id each time. @default true */
  readonly mayBeGuest?: boolean;
  /** Called when a check has found the same user, whose grants may have grown. */
  readonly confirmed?: (principal: Principal) => void;
  /**
   * Called once, when the client must present its credentials anew. The code is `unauthenticated` if
   * `auth` refuses them now, and `unavailable` if they stand for another user or allow less.
   */
  readonly ended: (error: LatticeError) => void;
}

export class StandingLogin {
  readonly #options: StandingLoginOptions;
  /** A copy, because `auth` may change the object that it has returned. */
  #principal: Principal;
  /** Whether `auth` makes up a new id each time that it sees these credentials. */
  #isGuest = false;
  #hasThrown = false;
  #timer: Timer | undefined;
  #isOver = false;
  /** Numbers the checks, so that a later one overrules one that is under way. */
  #checkCount = 0;
  /** The pause before the next try while `auth` has not answered for the credentials since a deploy, or else 0. */
  #retryMs = 0;
  /** The `auth` that gave a principal with an expiry, until the one after it has answered. */
  #former: FormerAuth | undefined;

  constructor(options: StandingLoginOptions) {
    const { principal } = options;
    this.#options = options;
    this.#principal = principal;
    if (isBuiltIn(principal)) return;
    this.#principal = snapshotOf(principal);
    options.access.rechecks.add(this.#recheck);
    if (principal.expiresAt !== undefined) return;
    if (options.mayBeGuest === false) this.#checkLater();
    else if (options.isBrief === true)
      this.#timer = options.timers.after(secondTryMs, () => this.turnsOutLong());
    else this.turnsOutLong();
  }

  /** Finds out now whether a brief login is a guest's. */
  turnsOutLong(): void {
    const { principal, mayBeGuest = true } = this.#options;
    if (this.#checkCount > 0 || !mayBeGuest) return;
    if (principal.expiresAt !== undefined || isBuiltIn(principal)) return;
    this.#timer?.cancel();
    void this.#recognize(secondTriesMax);
  }

  readonly #recheck = (former: FormerAuth | undefined): void => {
    if (this.#options.principal.expiresAt !== undefined) {
      // The credentials may be a ticket that the same `auth` accepts only once.
      if (former === undefined) return;
      this.#former ??= former;
    }
    this.#timer?.cancel();
    this.#checkCount += 1;
    this.#retryMs = secondTryMs;
    this.#options.access.pace(this.#check);
  };

  /** Only right after the login can a guest be told from a user, whom `auth` may treat as a guest after a sign-out. */
  async #recognize(triesLeft: number): Promise<void> {
    let { id } = this.#principal;
    let again = await this.#ask();
    // A user who has signed out meanwhile differs once, whereas a guest differs every time.
    if (again !== undefined && !(again instanceof LatticeError) && again.id !== id)
      [id, again] = [again.id, await this.#ask()];
    if (again === undefined) return;
    if (again instanceof LatticeError && triesLeft > 1 && !isRefusal(again)) {
      this.#timer = this.#options.timers.after(
        secondTryMs,
        () => void this.#recognize(triesLeft - 1),
      );
      return;
    }
    this.#isGuest = !(again instanceof LatticeError) && again.id !== id;
    this.#checkLater();
  }

  stop(): void {
    this.#isOver = true;
    this.#timer?.cancel();
    this.#options.access.rechecks.delete(this.#recheck);
  }

  #checkLater(): void {
    const { timers, principal, access } = this.#options;
    if (this.#isOver) return;
    if (this.#retryMs > 0) {
      this.#timer = timers.after(this.#retryMs, () => access.pace(this.#check));
      this.#retryMs = Math.min(2 * this.#retryMs, checkEveryMs);
    } else if (principal.expiresAt === undefined)
      this.#timer = timers.after(checkEveryMs, () => void this.#check());
  }

  readonly #check = async (): Promise<void> => {
    const answer = this.#isOver ? undefined : await this.#ask();
    if (answer === undefined) return;
    if (!(answer instanceof LatticeError)) [this.#retryMs, this.#former] = [0, undefined];
    const error = answer instanceof LatticeError ? this.#finalOf(answer) : this.#take(answer);
    this.#hasThrown = answer instanceof AuthFailure;
    if (error === undefined) this.#checkLater();
    else {
      this.stop();
      this.#options.ended(error);
    }
  };

  /**
   * Returns a refusal, but not a temporary failure, which says nothing about the credentials. What `auth`
   * throws may be either, so that counts when it happens twice in a row.
   */
  #finalOf(error: LatticeError): LatticeError | undefined {
    return isRefusal(error) || (error instanceof AuthFailure && this.#hasThrown)
      ? error
      : undefined;
  }

  /** Goes on with a principal that `auth` has returned, or returns why the login cannot. */
  #take(now: Principal): LatticeError | undefined {
    const before = this.#principal;
    if (this.#isGuest && now.id !== before.id)
      return isLikeGuest(before, now) ? undefined : changed("your grants have changed");
    if (now.id !== before.id) return changed("your credentials are now those of another user");
    if (!permissions.every((may) => keepsPermission(before, now, may)))
      return changed("your grants have changed");
    this.#principal = snapshotOf(now);
    this.#options.confirmed?.(now);
    return undefined;
  }

  /** Resolves with `undefined` if the answer no longer counts. */
  async #ask(): Promise<Principal | LatticeError | undefined> {
    const { access, credentials } = this.#options;
    const number = ++this.#checkCount;
    const answer = await access.admit(credentials).catch((error: unknown) => error as LatticeError);
    // The new `auth` may treat a user as a guest, so only the former one can tell who was a guest.
    const { id } = this.#principal;
    if (this.#former !== undefined && !(answer instanceof LatticeError) && answer.id !== id)
      this.#isGuest ||= ((await this.#former(credentials))?.id ?? id) !== id;
    return this.#isOver || number !== this.#checkCount ? undefined : answer;
  }
}

function snapshotOf(principal: Principal): Principal {
  return JSON.parse(JSON.stringify(plainPrincipal(principal))) as Principal;
}

function isRefusal(error: LatticeError): boolean {
  return error.code === "unauthenticated" && !(error instanceof AuthFailure);
}

/** Whether a new guest may do what the first one may. Each may have keys of its own. */
function isLikeGuest(first: Principal, next: Principal): boolean {
  const [before, now] = [first, next].map(({ grants }) =>
    JSON.stringify(grants.map(({ may, functions, keys }) => [may, functions, keys === undefined])),
  );
  return before === now;
}

function changed(why: string): LatticeError {
  return new LatticeError("unavailable", `${why}: connect again`);
}
