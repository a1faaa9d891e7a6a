/**
 * Keeps track of the user for whom a client acts. Each connection is authenticated anew, and by
 * then `auth` or a cookie may stand for somebody else. Both clients, the stores and the hooks decide
 * by `isSameUser` whether that has happened.
 */
import { LatticeError } from "../model/error.ts";
import { noCookiesFeature, type WelcomeMessage } from "../wire/messages.ts";

/** What a client knows about a user. It may know nothing, for instance if nodes have no `auth`. */
export interface User {
  /** The principal's id as the nodes tell it. */
  readonly id?: string;
  /** The `sub` of the user's token, if that is a JWT. It stands in where the id is unknown. */
  readonly subject?: string;
  /** Whether the user has shown neither a token nor a cookie. All such users count as one. */
  readonly isAnonymous?: boolean;
}

/** How a client has logged in on one connection. */
export interface Login {
  readonly user: User;
  /** The token, or "" for none. It is undefined if a cookie may have decided who the user is. */
  readonly soleCredential: string | undefined;
}

export function loginOf(token = "", { principal, features }: WelcomeMessage): Login {
  const soleCredential = features.includes(noCookiesFeature) ? token : undefined;
  if (principal === undefined) return { user: {}, soleCredential };
  const user = { ...userOfToken(token), id: principal, isAnonymous: soleCredential === "" };
  return { user, soleCredential };
}

/** A user, or just the principal's id: `null` if nobody is signed in, and `undefined` if unknown. */
export type Who = User | string | null | undefined;

/** Whether two users are the same. They are, unless something that is known of both differs. */
export function isSameUser(first: Who, second: Who): boolean {
  const [a, b] = [factsOf(first), factsOf(second)];
  if (a.isAnonymous === true && b.isAnonymous === true) return true;
  if (a.id !== undefined && b.id !== undefined) return a.id === b.id;
  return a.subject === undefined || b.subject === undefined || a.subject === b.subject;
}

function factsOf(who: Who): Omit<User, "id"> & { readonly id?: string | null | undefined } {
  return typeof who === "object" && who !== null ? who : { id: who };
}

/** Whether two logins are of the same user. */
export function isSameLogin(a: Login, b: Login): boolean {
  return isSameCredential(a.soleCredential, b.soleCredential) || isSameUser(a.user, b.user);
}

/**
 * Some applications make up a guest's id for each connection. So the same credentials always mean
 * the same user, whatever the id.
 */
function isSameCredential(a: string | undefined, b: string | undefined): boolean {
  return a !== undefined && a === b;
}

/** If this many connections in a row each have another user, ids do not stand for people. */
const strangersMax = 3;

export class Identity {
  /** The current user. The object gains what is learned later, and is replaced only by a change. */
  user: User = {};
  /** Whether a node has welcomed the client. Until then, `user` is only what was stored offline. */
  isConfirmed = false;
  readonly #hasFixedToken: boolean;
  /** The other users as whom the latest connections were welcomed, beside an open one. */
  #strangers: User[] = [];
  /** The sole credential with which the current user has last logged in. */
  #soleCredential: string | undefined;

  constructor(hasFixedToken: boolean) {
    this.#hasFixedToken = hasFixedToken;
  }

  /** The name of the current user, if it is known. */
  get principal(): string | undefined {
    return this.user.id ?? this.user.subject;
  }

  /**
   * Takes note of the user of a new connection. A guest with a cookie may get a new id each time, so
   * another user beside an open connection counts only when seen twice.
   * @returns `unsure` if the connection must be opened again
   */
  meet(login: Login, isConnected: boolean): "kept" | "changed" | "unsure" {
    const { user, soleCredential } = login;
    if (isSameCredential(soleCredential, this.#soleCredential)) return "kept";
    this.isConfirmed = true;
    const isKept = this.mayBe(user);
    if (!isKept && isConnected) {
      // Nodes may name one token's user differently while a new `auth` is rolled out.
      if (this.#hasFixedToken) return "kept";
      if (!this.#strangers.some((stranger) => isSameUser(stranger, user))) {
        if (this.#strangers.length + 1 === strangersMax) return "kept";
        this.#strangers.push(user);
        return "unsure";
      }
    }
    this.#strangers = [];
    this.#soleCredential = soleCredential;
    this.user = isKept ? Object.assign(this.user, user) : user;
    return isKept ? "kept" : "changed";
  }

  /** Whether this is the current user, as far as is known. */
  mayBe(user: User = {}): boolean {
    return isSameUser(this.user, user);
  }

  /** Takes the user to be the one of a token, unless a node has named one. */
  assume(token: string | undefined): void {
    if (!this.isConfirmed) Object.assign(this.user, userOfToken(token));
  }
}

/** Returns what a token says about its user. It is not verified, and never decides about access. */
function userOfToken(token = ""): User {
  try {
    const claims = atob(token.split(".")[1]!.replaceAll("-", "+").replaceAll("_", "/"));
    const { sub } = JSON.parse(claims) as { readonly sub?: unknown };
    return typeof sub === "string" ? { subject: sub } : {};
  } catch {
    return {};
  }
}

/** The error that ends the calls, watches and documents of a client's former user. */
export function userChangedError(): LatticeError {
  const message = "the client now has another user, for whom this was not meant";
  return new LatticeError("unauthenticated", message);
}
