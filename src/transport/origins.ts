/**
 * Decides from the `Origin` header which web pages may call a node. Browsers send a user's cookies
 * even with requests from foreign pages. The rules therefore apply to every way of reaching the
 * node: its own port, `attach` and `fetch`.
 */
import type { HttpHeaders } from "./http.ts";
import { isLoopbackHostHeader, isLoopbackOrigin } from "./loopback.ts";

/** Matches origins against the `allowedOrigins` option, in the form in which browsers send them. */
export class AllowedOrigins {
  /** The entries of `allowedOrigins` that no origin can match. */
  readonly unusable: readonly string[];
  readonly #patterns: readonly RegExp[];

  constructor(entries: readonly string[]) {
    const patterns = entries.map(patternOf);
    this.#patterns = patterns.filter((pattern) => pattern !== undefined);
    this.unusable = entries.filter((_, index) => patterns[index] === undefined);
  }

  has(origin: string): boolean {
    return origin.length <= originLengthMax && this.#patterns.some((one) => one.test(origin));
  }
}

/**
 * The longest Origin header that can be allowed, well above the 253 characters of a domain name.
 */
const originLengthMax = 512;

/**
 * Whether the request comes from a web page served by the same host that the request is addressed
 * to.
 */
export function isOwnPage(headers: HttpHeaders): boolean {
  if (headers["sec-fetch-site"] === "same-origin") return true;
  const origin = String(headers["origin"]);
  // Only WebSockets and plain HTTP lack `Sec-Fetch-Site`. Where the browser has said that the page
  // is foreign, a header that a script could have set does not overrule it.
  const forwarded = headers["sec-fetch-site"] === undefined ? forwardedHost(headers) : undefined;
  return isOfHost(origin, headers["host"]) || isOfHost(origin, forwarded);
}

/**
 * Whether a web page may call with the cookies of the application that embeds the node. The
 * application's own pages and allowed origins may. So may a local development server, if the
 * application also runs locally.
 */
export function isTrustedPage(headers: HttpHeaders, allowed: AllowedOrigins | undefined): boolean {
  const origin = String(headers["origin"]);
  if (isOwnPage(headers) || allowed?.has(origin) === true) return true;
  const host = forwardedHost(headers) ?? String(headers["host"]);
  return isLoopbackOrigin(origin) && isLoopbackHostHeader(host);
}

/** The response text for a request from a web page whose origin is not allowed. */
export const foreignPageText =
  "Pages of this origin may not call this node: add it to the option allowedOrigins. " +
  "If this is the node's own page, have the proxy pass on the Host header.\n";

/** The host that the browser asked for, as the first proxy saw it (RFC 7239). */
function forwardedHost(headers: HttpHeaders): string | undefined {
  const { "x-forwarded-host": host, forwarded } = headers;
  if (host !== undefined) return String(host).split(",", 1)[0]?.trim();
  return /^(?:[^,]*;)?\s*host="?([^";,\s]+)/i.exec(String(forwarded ?? ""))?.[1];
}

function isOfHost(origin: string, host: HttpHeaders[string]): boolean {
  const scheme = /^https?:\/\//.exec(origin)?.[0];
  return scheme !== undefined && typeof host === "string" && webOrigin(scheme + host) === origin;
}

/**
 * Normalizes an origin to lower-case ASCII without the default port. Returns `undefined` if the
 * text is not just an origin.
 */
function webOrigin(text: string): string | undefined {
  if (!URL.canParse(text)) return undefined;
  const { origin, href } = new URL(text);
  return href === `${origin}/` ? origin : undefined;
}

/**
 * Compiles an entry of `allowedOrigins`, in which `*` may stand for the port. Returns `undefined`
 * if no origin can match it.
 */
function patternOf(entry: string): RegExp | undefined {
  const hasAnyPort = entry.endsWith(":*");
  const written = hasAnyPort ? entry.slice(0, -":*".length) : entry;
  const isWeb = /^https?:/i.test(written);
  const [scheme = "", host] = (isWeb ? webOrigin(written) : written)?.split("://") ?? [];
  const hosts = host === undefined ? undefined : hostPatternOf(host, isWeb);
  if (hosts === undefined) return undefined;
  return new RegExp(`^${escaped(scheme)}://${hosts}${hasAnyPort ? "(:\\d+)?" : ""}$`, "i");
}

/**
 * Converts an allowed host into a regular expression. Its first label may contain one `*`, and
 * `*.example.org` covers subdomains of any depth. Only non-web schemes may use `*` as the whole
 * host. Firefox extensions need that, because their host is an id that differs in every
 * installation.
 */
function hostPatternOf(host: string, isWeb: boolean): string | undefined {
  const [before = "", after, ...more] = host.split("*");
  if (after === undefined) return escaped(host);
  if (more.length > 0 || before.includes(".") || (isWeb && !after.includes("."))) return undefined;
  const isSubdomain = before === "" && after.startsWith(".");
  return `${escaped(before)}${isSubdomain ? "[\\w.-]+" : "[\\w-]+"}${escaped(after)}`;
}

function escaped(text: string): string {
  return text.replace(/[^\w-]/g, "\\$&");
}
