/**
 * Checks a login again for as long as its connection lasts, unless it has an expiry. Otherwise a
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
import { isBuiltIn, type Access, type Credentials } from "./access.ts";

const checkEveryMs = 60_000;

export interface StandingLoginOptions {
  readonly access: Access;
  readonly timers: Timers;
  readonly credentials: Credentials;
  /** What `auth` has just returned for the credentials. */
  readonly principal: Principal;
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
  #timer: Timer | undefined;
  #isOver = false;

  constructor(options: StandingLoginOptions) {
    const { principal } = options;
    this.#options = options;
    this.#principal = principal;
    if (principal.expiresAt !== undefined || isBuiltIn(principal)) return;
    this.#principal = snapshotOf(principal);
    // Only now can a guest be told from a user, whom `auth` may treat as a guest after a sign-out.
    void this.#ask().then((again) => {
      this.#isGuest = !(again instanceof LatticeError) && again.id !== principal.id;
      this.#checkLater();
    });
  }

  stop(): void {
    this.#isOver = true;
    this.#timer?.cancel();
  }

  #checkLater(): void {
    if (this.#isOver) return;
    this.#timer = this.#options.timers.after(checkEveryMs, () => void this.#check());
  }

  async #check(): Promise<void> {
    const answer = await this.#ask();
    if (this.#isOver) return;
    const error = answer instanceof LatticeError ? finalOf(answer) : this.#take(answer);
    if (error === undefined) this.#checkLater();
    else this.#options.ended(error);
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

  #ask(): Promise<Principal | LatticeError> {
    const { access, credentials } = this.#options;
    return access.admit(credentials).catch((error: unknown) => error as LatticeError);
  }
}

function snapshotOf(principal: Principal): Principal {
  return JSON.parse(JSON.stringify(plainPrincipal(principal))) as Principal;
}

/** Returns a refusal, but not a temporary failure, which says nothing about the credentials. */
function finalOf(error: LatticeError): LatticeError | undefined {
  return error.code === "unauthenticated" ? error : undefined;
}

/** Whether a new guest gets the grants of the first one, apart from its own id in them. */
function isLikeGuest(first: Principal, next: Principal): boolean {
  const grants = JSON.stringify(plainPrincipal(next).grants);
  const texts = [grants, grants.replaceAll(next.id, () => first.id)];
  return texts.includes(JSON.stringify(first.grants));
}

function changed(why: string): LatticeError {
  return new LatticeError("unavailable", `${why}: connect again`);
}
