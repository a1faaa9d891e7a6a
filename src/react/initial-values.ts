/**
 * An `initial` value belongs to the user and the watch that it first came with. Either may change
 * before the server renders the page again, so a component may still be given the former value, or a
 * copy of it.
 */
import { isSameUser } from "../client/identity.ts";
import type { Fingerprint } from "./fingerprint.ts";

/** Remembers for whom the server has rendered each value. It outlasts a provider's users. */
export class InitialOwners {
  /** A value is recognized by its contents in any order, and by each object in it. */
  readonly #byContents = new Map<string, string>();
  readonly #byPart = new WeakMap<object, string>();

  /**
   * Returns whether a value is this user's. It becomes theirs if they are signed in, and nobody has
   * had it before.
   */
  claim(user: string | null | undefined, { unordered, parts }: Fingerprint): boolean {
    const owners = [this.#byContents.get(unordered), ...parts.map((one) => this.#byPart.get(one))];
    // An unknown user may be anybody, and so counts as nobody.
    if (owners.some((owner) => !isSameUser(owner, user ?? null))) return false;
    if (typeof user !== "string") return true;
    this.#byContents.set(unordered, user);
    for (const part of parts) this.#byPart.set(part, user);
    return true;
  }
}

/** The watch of one render of a component. */
export interface Rendered {
  readonly client: unknown;
  readonly principal: string | undefined;
  /** The id of the watch's store, which tells watches apart once there is a client. */
  readonly id: string;
  readonly status: string;
}

/** Ties a component's `initial` to its watch. */
export interface Tie {
  readonly contents: string;
  /** The watch's name, if it was known before there was a client. */
  readonly name?: string | undefined;
  /** The first render in which the watch had a client. */
  readonly first?: Rendered | undefined;
  /** Whether the watch has ended its loading, after which the value is out of date. */
  readonly isSpent?: boolean;
  /** Whether the value may be shown in this render. */
  readonly holds?: boolean;
}

/**
 * Returns the tie for a render, given that of the one before. New contents come from a new render on
 * the server, so they belong to the present watch.
 * @param nameOfWatch names the present watch without using a client
 */
export function tieOf(
  last: Tie | undefined,
  contents: string,
  now: Rendered,
  nameOfWatch: () => string | undefined,
): Tie {
  const tie = last?.contents === contents ? last : { contents };
  if (tie.first !== undefined) return continued(tie, tie.first, now);
  if (now.status === "skipped") return { ...tie, holds: false };
  const name = now.client && tie.name === undefined ? undefined : nameOfWatch();
  if (name !== (tie.name ?? name)) return { ...tie, holds: false };
  const first = now.client ? now : undefined;
  return { contents, name, first, holds: true, isSpent: now.status !== "loading" };
}

function continued(tie: Tie, first: Rendered, now: Rendered): Tie {
  const holds = tie.isSpent !== true && isOfSameClient(now, first) && now.id === first.id;
  return { ...tie, holds, isSpent: !holds || now.status !== "loading" };
}

/** Whether a render has the same client as an earlier one, with the same user. */
export function isOfSameClient(now: Rendered, before: Rendered): boolean {
  return now.client === before.client && isSameUser(now.principal, before.principal ?? null);
}
