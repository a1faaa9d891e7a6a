/** The user and password in an address such as `wss://user:password@host`, which are for a proxy. */

/** Carries a request's own `Authorization` to the node while that header holds the proxy's login. */
export const nodeAuthorizationHeader = "lattice-authorization";

/** Removes the login from every address in a text. */
export function withoutLogin(text: string): string {
  return text.replace(/:\/\/[^\s/]*@/g, "://");
}

/** Returns the login of an address as the value of an `Authorization` header (RFC 7617), if it has one. */
function basicLogin(address: string): string | undefined {
  const login = /^\w+:\/\/([^/]+)@/.exec(address)?.[1];
  if (login === undefined) return undefined;
  const bytes = new TextEncoder().encode(login.includes(":") ? login : `${login}:`);
  const decoded = String.fromCharCode(...bytes).replace(/%([\da-f]{2})/gi, (_, hex: string) =>
    String.fromCharCode(parseInt(hex, 16)),
  );
  return `Basic ${btoa(decoded)}`;
}

/** Returns the headers of a request to an address, with that address's login if it has one. */
export function withLogin(
  headers: Readonly<Record<string, string>>,
  address: string,
): Readonly<Record<string, string>> {
  const login = basicLogin(address);
  if (login === undefined) return headers;
  const { authorization } = headers;
  const moved = authorization === undefined ? {} : { [nodeAuthorizationHeader]: authorization };
  return { ...headers, ...moved, authorization: login };
}
