/**
 * A client's identity and permissions. Grants apply only to the client's own requests; calls
 * between functions need none.
 */
import { LatticeError } from "./error.ts";
import { shown } from "./shown.ts";

/** The authenticated identity of a client. */
export interface Principal {
  /**
   * The principal's name, 1 to 256 characters; what functions see as `ctx.caller.principal`. It must
   * not begin with `webhook:`.
   */
  readonly id: string;
  /** What the principal may do. Everything else is denied. */
  readonly grants: readonly Grant[];
  /**
   * When the client must present new credentials, in milliseconds since the epoch. Clients are
   * asked for them in time.
   * @default never, but `auth` checks the same credentials again every minute
   */
  readonly expiresAt?: number | undefined;
}

/**
 * Gives a client permissions, optionally limited to certain functions and keys. A client is refused
 * if `functions` or `keys` is present but `undefined`, because a missing tenant would otherwise open
 * everything.
 */
export interface Grant {
  readonly may: Permission | readonly Permission[];
  /**
   * The names of the functions that the grant covers. A trailing `*` matches any suffix.
   * @default all functions
   */
  readonly functions?: string | readonly string[] | undefined;
  /**
   * The keys that the grant covers. A string that ends in `/`, `:` or `}` is a prefix, and any other
   * is a whole key. `{ exact }` and `{ prefix }` say which is meant, however the strings end. Only
   * prefixes allow a search.
   * @default all keys
   */
  readonly keys?:
    | string
    | readonly string[]
    | { readonly exact: string | readonly string[] }
    | { readonly prefix: string | readonly string[] }
    | undefined;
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

/** The start of the ids under which webhooks call. */
export const webhookPrefix = "webhook:";

/** Stands for a request's sender whom `auth` has refused. Neither a user nor a webhook can have this id. */
export const refusedUser = `${webhookPrefix}(refused)`;

/** The way out for a principal without grants. */
export const grantsAdvice =
  'give it grants: [{ may: ["call", "query", "watch"] }] to use all functions, or [] to use none';

/**
 * Whether a principal has a permission for the given function and key. Cluster-wide permissions
 * ignore both. For a prefix, use `isGrantedForPrefix`.
 */
export function isGranted(
  { grants }: Principal,
  permission: Permission,
  functionName = "",
  key = "",
): boolean {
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
  { id, grants }: Principal,
  permission: Permission,
  functionName: string,
  prefix: string,
): boolean {
  const byPrefix = grants.map(({ may, functions, keys }) => ({
    may,
    functions,
    keys: { prefix: partsOf(keys).prefixes },
  }));
  return isGranted({ id, grants: byPrefix }, permission, functionName, prefix);
}

/** Checks that a principal may search a prefix. @throws LatticeError `permission_denied` */
export function checkMayList(principal: Principal, functionName: string, prefix: string): void {
  if (isGrantedForPrefix(principal, "list", functionName, prefix)) return;
  throw denial(principal, "list", functionName, `${prefix}*`);
}

/** Whether `after` has a permission for all the functions and keys for which `before` has it. */
export function keepsPermission(
  before: Principal,
  after: Principal,
  permission: Permission,
): boolean {
  const isKept = ({ functions = "*", keys }: Grant): boolean => {
    const { wholes, prefixes } = partsOf(keys);
    // Taken as a name, a pattern such as `room*` matches only the patterns that include it.
    return [functions]
      .flat()
      .every(
        (name) =>
          wholes.every((key) => isGranted(after, permission, name, key)) &&
          prefixes.every((prefix) => isGrantedForPrefix(after, permission, name, prefix)),
      );
  };
  return before.grants.filter(({ may }) => includes(may, permission)).every(isKept);
}

/** Copies what another node needs of a principal, to which `auth` may have added anything. */
export function plainPrincipal({ id, grants }: Principal): Principal {
  return { id, grants: grants.map(({ may, functions, keys }) => ({ may, functions, keys })) };
}

/** Builds the `permission_denied` error for a principal that lacks a grant. */
export function denial(
  principal: Principal,
  permission: Permission,
  functionName = "",
  key = "",
): LatticeError {
  const target =
    functionName === ""
      ? `${permission === "deploy" ? "to " : ""}the cluster`
      : `${functionName}/${key}`;
  const advice = isGranted(withPrefixes(principal), permission, functionName, key)
    ? ". A string in keys is a whole key unless it ends in /, : or }. If a prefix is meant, write { prefix }"
    : "";
  const message = `${principal.id} may not ${permission} ${target}: it has no grant for that${advice}`;
  return new LatticeError(
    "permission_denied",
    message,
    functionName === "" ? {} : { function: functionName },
  );
}

/** Returns a principal in whose `keys` every plain string counts as a prefix. */
function withPrefixes({ id, grants }: Principal): Principal {
  const widened = grants.map(({ may, functions, keys }) => ({
    may,
    functions,
    keys: isTexts(keys) ? { prefix: keys } : keys,
  }));
  return { id, grants: widened };
}

function includes(may: Grant["may"], permission: Permission): boolean {
  return typeof may === "string" ? may === permission : may.includes(permission);
}

function coversKey(keys: Grant["keys"], key: string): boolean {
  if (keys === undefined || isTexts(keys)) return covers(keys, key, isMeant);
  return "exact" in keys ? covers(keys.exact, key, Object.is) : covers(keys.prefix, key, isBegun);
}

/** Sorts a grant's `keys` into whole keys and prefixes. */
function partsOf(keys: Grant["keys"]): Record<"wholes" | "prefixes", readonly string[]> {
  if (keys === undefined) return { wholes: [], prefixes: [""] };
  if (isTexts(keys)) {
    const texts = [keys].flat();
    return { wholes: texts.filter((text) => !isPrefix(text)), prefixes: texts.filter(isPrefix) };
  }
  return "exact" in keys
    ? { wholes: [keys.exact].flat(), prefixes: [] }
    : { wholes: [], prefixes: [keys.prefix].flat() };
}

function isTexts(keys: unknown): keys is string | readonly string[] {
  return typeof keys === "string" || Array.isArray(keys);
}

/** Whether a plain string in `keys` is a prefix: it ends in a separator, or in the brace of a tag. */
function isPrefix(text: string): boolean {
  return text.endsWith("/") || text.endsWith(":") || text.endsWith("}");
}

function isMeant(key: string, text: string): boolean {
  return key.startsWith(text) && (key.length === text.length || isPrefix(text));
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
/** Matches the names that are plainly meant to limit a grant. Other names may be the application's own. */
const likeLimits = /^(key|function|exact|prefix)$/;

/**
 * Validates a principal's id, expiry and grants.
 * @throws LatticeError `invalid_argument`, saying what is wrong
 */
export function checkPrincipal(principal: unknown): asserts principal is Principal {
  const { id, grants, expiresAt } = record("a principal", principal);
  if (typeof id !== "string" || id === "" || id.length > idLengthMax) {
    throw invalid(`id must be a string of 1 … ${idLengthMax} characters, got ${shown(id)}`);
  }
  if (id.startsWith(webhookPrefix))
    throw invalid(`ids that begin with ${webhookPrefix} are those of webhooks: choose another`);
  if (expiresAt !== undefined && !(typeof expiresAt === "number" && expiresAt > 0)) {
    throw invalid(`expiresAt must be milliseconds since the epoch, got ${shown(expiresAt)}`);
  }
  if (grants === undefined) throw invalid(`${id} has no grants: ${grantsAdvice}`);
  if (!Array.isArray(grants)) throw invalid(`grants must be a list, got ${shown(grants)}`);
  for (const grant of grants as readonly unknown[]) checkGrant(grant);
}

function checkGrant(grant: unknown): void {
  const fields = record("a grant", grant);
  const { may, functions, keys } = fields;
  const misspelled = Object.keys(fields).find((name) => likeLimits.test(name));
  if (misspelled !== undefined)
    throw invalid(`a grant has ${misspelled}, which would limit nothing: write functions or keys`);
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
  if (keys !== undefined) checkKeys(keys);
}

function checkKeys(keys: unknown): void {
  const isForm = typeof keys === "object" && keys !== null && !Array.isArray(keys);
  const [form, ...others] = isForm ? Object.keys(keys) : [];
  if (form !== "exact" && form !== "prefix")
    checkTexts("keys", keys, ", or { exact } or { prefix }");
  else if (others.length > 0) throw invalid(`keys has more than ${form}: use two grants`);
  else checkTexts(`keys.${form}`, record("keys", keys)[form]);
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
