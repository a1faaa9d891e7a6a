/**
 * Reads the user's token from `LATTICEWORK_TOKEN`, or the file named by `LATTICEWORK_TOKEN_FILE`.
 * There is no flag, because other users of the machine can read command lines.
 */
import { nodeAuthorizationHeader, withLogin, withoutLogin } from "../model/address-login.ts";
import { readTextFile } from "../platform/node/text-file.ts";
import { UsageError } from "./usage-error.ts";

/**
 * The user's token, or `undefined` if none is set.
 * @throws UsageError if the token file cannot be read or is empty
 */
export function tokenFromEnvironment(): string | undefined {
  const { LATTICEWORK_TOKEN: given = "", LATTICEWORK_TOKEN_FILE: file = "" } = process.env;
  if (given.trim() !== "") return given.trim();
  if (file === "") return undefined;
  let token: string;
  try {
    token = readTextFile(file).trim();
  } catch (error) {
    throw new UsageError(`LATTICEWORK_TOKEN_FILE cannot be read: ${(error as Error).message}`);
  }
  if (token === "") throw new UsageError(`LATTICEWORK_TOKEN_FILE names an empty file: ${file}`);
  return token;
}

/**
 * Sends a request to the node at a `ws:` or `wss:` address, with the user's token and the address's login.
 * @throws UsageError at once, for a token that no header can carry
 */
export function fetchFromNode(
  address: string,
  path: string,
  init: Omit<RequestInit, "headers"> & { readonly headers?: Readonly<Record<string, string>> },
): Promise<Response> {
  const headers = withLogin({ ...authorizationHeaders(), ...init.headers }, address);
  // `fetch` keeps only the standard headers of authorization from another origin.
  const redirect = nodeAuthorizationHeader in headers ? "manual" : "follow";
  const url = `${withoutLogin(address).replace(/^ws/, "http")}/${path}`;
  return fetch(url, { ...init, headers, redirect });
}

/**
 * The HTTP headers that carry the user's token, if any.
 * @throws UsageError for a token that no header can carry
 */
function authorizationHeaders(): Readonly<Record<string, string>> {
  const token = tokenFromEnvironment();
  if (token === undefined) return {};
  if (/^[ -~\u00A0-\u00FF]+$/.test(token)) return { authorization: `Bearer ${token}` };
  throw new UsageError(
    "the token contains a line break or another character that HTTP cannot carry: " +
      "LATTICEWORK_TOKEN or LATTICEWORK_TOKEN_FILE must hold the token and nothing else",
  );
}

/** Keeps a token that the user has typed for the rest of this process. */
export function rememberToken(token: string): void {
  process.env["LATTICEWORK_TOKEN"] = token;
}
