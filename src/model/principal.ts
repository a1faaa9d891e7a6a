/**
 * A client's identity and permissions. Grants apply only to the client's own requests; calls
 * between functions need none.
 */
import { LatticeError } from "./error.ts";
import { shown } from "./shown.ts";

/** The authenticated identity of a client. Write `Principal<ExactKeys>` to name exact keys. */
export interface Principal<Exact extends ExactKeys = never> {
  /** The principal's name, 1 to 256 characters; what functions see as `ctx.caller.principal`. */
  readonly id: string;
  /** What the principal may do. @default call, query and watch everything */
  readonly grants?: readonly Grant<Exact>[] | undefined;
  /**
   * When the client must present new credentials, in milliseconds since the epoch. Clients are
   * asked for them in time.
   * @default never
   */
  readonly expiresAt?: number | undefined;
}

/**
 * Gives a client permissions, optionally limited to certain functions and keys. Write
 * `Grant<ExactKeys>` to name exact keys: the plain type is for code that reads `keys` as strings.
 * A client is refused if `functions` or `keys` is present but `undefined`, because a missing tenant
 * would otherwise open everything.
 */
export interface Grant<Exact extends ExactKeys = never> {
  readonly may: Permission | readonly Permission[];
  /**
   * The names of the functions that the grant covers. A trailing `*` matches any suffix.
   * @default all functions
   */
  readonly functions?: string | readonly string[] | undefined;
  /**
   * The keys that the grant covers. Strings are prefixes, so `"u1"` also covers `u17`, whereas
   * `{ exact: ["u1"] }` does not.
   * @default all keys
   */
  readonly keys?: string | readonly string[] | Exact | undefined;
}

/** Whole keys in a grant. They never allow a search, which always covers a prefix. */
export interface ExactKeys {
  readonly exact: string | readonly string[];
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
 * ignore both. For a prefix, use `isGrantedForPrefix`.
 */
export function isGranted(
  { grants }: Principal<ExactKeys>,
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
      (isOfCluster || (covers(functions, functionName, isNamed) && coversKey(keys, key))),
  );
}

/** Whether a principal has a permission for every key that begins with `prefix`. */
export function isGrantedForPrefix(
  { id, grants }: Principal<ExactKeys>,
  permission: Permission,
  functionName: string,
  prefix: string,
): boolean {
  const byPrefix = grants?.map((grant) => (isExact(grant.keys) ? { ...grant, keys: [] } : grant));
  return isGranted({ id, grants: byPrefix }, permission, functionName, prefix);
}

/** Checks that a principal may search a prefix. @throws LatticeError `permission_denied` */
export function checkMayList(principal: Principal, functionName: string, prefix: string): void {
  if (isGrantedForPrefix(principal, "list", functionName, prefix)) return;
  throw denial(principal, "list", functionName, `${prefix}*`);
}

/** Whether `after` has a permission for all the functions and keys for which `before` has it. */
export function keepsPermission(
  before: Principal<ExactKeys>,
  after: Principal<ExactKeys>,
  permission: Permission,
): boolean {
  const isKept = ({ functions = "*", keys = "" }: Grant<ExactKeys>): boolean => {
    const [has, texts] = isExact(keys) ? [isGranted, keys.exact] : [isGrantedForPrefix, keys];
    // Taken as a name, a pattern such as `room*` matches only the patterns that include it.
    return [functions]
      .flat()
      .every((name) => [texts].flat().every((text) => has(after, permission, name, text)));
  };
  const { grants = [{ may: withoutGrants }] } = before;
  return grants.filter(({ may }) => includes(may, permission)).every(isKept);
}

/** Copies what another node needs of a principal, to which `auth` may have added anything. */
export function plainPrincipal({ id, grants }: Principal): Principal {
  return { id, grants: grants?.map(({ may, functions, keys }) => ({ may, functions, keys })) };
}

/** Whether a grant's `keys` are exact ones. On a node, those of any `Principal` may be. */
function isExact(keys: unknown): keys is ExactKeys {
  return typeof keys === "object" && keys !== null && "exact" in keys;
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
  return new LatticeError(
    "permission_denied",
    message,
    functionName === "" ? {} : { function: functionName },
  );
}

function includes(may: Grant["may"], permission: Permission): boolean {
  return typeof may === "string" ? may === permission : may.includes(permission);
}

function coversKey(keys: Grant<ExactKeys>["keys"], key: string): boolean {
  return isExact(keys) ? covers(keys.exact, key, Object.is) : covers(keys, key, isBegun);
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
  const fields = record("a grant", grant);
  const { may, functions, keys } = fields;
  const blank = ["functions", "keys"].find((name) => name in fields && fields[name] === undefined);
  if (blank !== undefined) {
    throw invalid(
      `a grant's ${blank} is undefined: write ${blank}: [] to cover none, or leave it out to cover all`,
    );
  }
  const isPermission = (name: unknown): boolean =>
    (permissions as readonly unknown[]).includes(name);
  if (!(Array.isArray(may) ? may : [may]).every(isPermission)) {
    throw invalid(`may must be of ${permissions.join(", ")}, got ${shown(may)}`);
  }
  if (functions !== undefined) checkTexts("functions", functions);
  if (isExact(keys)) {
    checkTexts("keys.exact", keys.exact);
    if (Object.keys(keys).length > 1) throw invalid("keys has more than exact: use two grants");
  } else if (keys !== undefined) checkTexts("keys", keys, ", or { exact: [...] }");
}

function checkTexts(name: string, texts: unknown, otherForm = ""): void {
  const wrong = [texts].flat().filter((text) => typeof text !== "string");
  if (wrong.length === 0) return;
  const got = `${Array.isArray(texts) ? "a list with " : ""}${shown(wrong[0])}`;
  throw invalid(`${name} must be a string or a list of strings${otherForm}, got ${got}`);
}

function record(what: string, value: unknown): Readonly<Record<string, unknown>> {
  if (typeof value === "object" && value !== null) return value as Record<string, unknown>;
  throw invalid(`${what} is an object, got ${shown(value)}`);
}

function invalid(what: string): LatticeError {
  return new LatticeError("invalid_argument", `authentication: ${what}`);
}
