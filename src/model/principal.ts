/**
 * A client's identity and permissions. Grants apply only to the client's own requests; calls
 * between functions need none.
 */
import { LatticeError } from "./error.ts";
import { shown } from "./shown.ts";

/** The authenticated identity of a client. */
export interface Principal {
  /** The principal's name, 1 to 256 characters; what functions see as `ctx.caller.principal`. */
  readonly id: string;
  /** What the principal may do. @default call, query and watch everything */
  readonly grants?: readonly Grant[] | undefined;
  /**
   * When the client must present new credentials, in milliseconds since the epoch. Clients are
   * asked for them in time.
   * @default never
   */
  readonly expiresAt?: number | undefined;
}

/** Gives a client permissions, optionally limited to certain functions and keys. */
export interface Grant {
  readonly may: Permission | readonly Permission[];
  /**
   * The names of the functions that the grant covers. A trailing `*` matches any suffix.
   * @default all functions
   */
  readonly functions?: string | readonly string[] | undefined;
  /** The key prefixes that the grant covers. @default all keys */
  readonly keys?: string | readonly string[] | undefined;
}

/**
 * What a grant can allow: `call` handlers, ask a `query`, `watch` state, queries or events, `list`
 * keys with their indexed values; `observe` metrics and status of the cluster, `operate` it,
 * `deploy` code to it. The last three concern no function and no key.
 */
export type Permission = "call" | "query" | "watch" | "list" | "observe" | "operate" | "deploy";

export const permissions: readonly Permission[] = [
  "call",
  "query",
  "watch",
  "list",
  "observe",
  "operate",
  "deploy",
];

const withoutGrants: readonly Permission[] = ["call", "query", "watch"];

/**
 * Whether a principal has a permission for the given function and key. Cluster-wide permissions
 * ignore both.
 */
export function isGranted(
  { grants }: Principal,
  permission: Permission,
  functionName = "",
  key = "",
): boolean {
  if (grants === undefined) return withoutGrants.includes(permission);
  const isOfCluster =
    permission === "observe" || permission === "operate" || permission === "deploy";
  return grants.some(
    ({ may, functions, keys }) =>
      includes(may, permission) &&
      (isOfCluster || (covers(functions, functionName, isNamed) && covers(keys, key, isBegun))),
  );
}

/** Builds the `permission_denied` error for a principal that lacks a grant. */
export function denial(
  { id }: Principal,
  permission: Permission,
  functionName = "",
  key = "",
): LatticeError {
  const target =
    functionName === ""
      ? `${permission === "deploy" ? "to " : ""}the cluster`
      : `${functionName}/${key}`;
  const message = `${id} may not ${permission} ${target}: it has no grant for that`;
  return new LatticeError("permission_denied", message);
}

function includes(may: Grant["may"], permission: Permission): boolean {
  return typeof may === "string" ? may === permission : may.includes(permission);
}

function covers(
  patterns: string | readonly string[] | undefined,
  name: string,
  fits: (name: string, pattern: string) => boolean,
): boolean {
  if (patterns === undefined) return true;
  if (typeof patterns === "string") return fits(name, patterns);
  return patterns.some((pattern) => fits(name, pattern));
}

function isNamed(name: string, pattern: string): boolean {
  return pattern.endsWith("*") ? name.startsWith(pattern.slice(0, -1)) : name === pattern;
}

function isBegun(key: string, beginning: string): boolean {
  return key.startsWith(beginning);
}

const idLengthMax = 256;

/**
 * Validates a principal's id, expiry and grants.
 * @throws LatticeError `invalid_argument`, saying what is wrong
 */
export function checkPrincipal(principal: unknown): asserts principal is Principal {
  const { id, grants, expiresAt } = record("a principal", principal);
  if (typeof id !== "string" || id === "" || id.length > idLengthMax) {
    throw invalid(`id must be a string of 1 … ${idLengthMax} characters, got ${shown(id)}`);
  }
  if (expiresAt !== undefined && !(typeof expiresAt === "number" && expiresAt > 0)) {
    throw invalid(`expiresAt must be milliseconds since the epoch, got ${shown(expiresAt)}`);
  }
  if (grants === undefined) return;
  if (!Array.isArray(grants)) throw invalid(`grants must be a list, got ${shown(grants)}`);
  for (const grant of grants as readonly unknown[]) checkGrant(grant);
}

function checkGrant(grant: unknown): void {
  const { may, functions, keys } = record("a grant", grant);
  const isPermission = (name: unknown): boolean =>
    (permissions as readonly unknown[]).includes(name);
  if (!(Array.isArray(may) ? may : [may]).every(isPermission)) {
    throw invalid(`may must be of ${permissions.join(", ")}, got ${shown(may)}`);
  }
  for (const [name, patterns] of Object.entries({ functions, keys })) {
    const isText = (pattern: unknown): boolean => typeof pattern === "string";
    if (patterns === undefined || (Array.isArray(patterns) ? patterns : [patterns]).every(isText))
      continue;
    throw invalid(`${name} must be a string or a list of strings, got ${shown(patterns)}`);
  }
}

function record(what: string, value: unknown): Readonly<Record<string, unknown>> {
  if (typeof value === "object" && value !== null) return value as Record<string, unknown>;
  throw invalid(`${what} is an object, got ${shown(value)}`);
}

function invalid(what: string): LatticeError {
  return new LatticeError("invalid_argument", `authentication: ${what}`);
}
