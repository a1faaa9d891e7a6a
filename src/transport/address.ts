/** Addresses as people write them: `ws://host:port`, `wss://host:port`, `[scheme://]host[:port]`. */

export interface Address {
  readonly scheme: "ws" | "wss" | undefined;
  /** A host name, an IPv4 address, or an IPv6 address in brackets. */
  readonly host: string;
  readonly port: number | undefined;
}

const portMax = 65_535;
const pattern = /^(?:(wss?):\/\/)?(\[[0-9a-f:.]+(?:%[\w.-]+)?\]|[\w.-]+)(?::(\d{1,5}))?\/?$/i;

/** Parses `[ws[s]://]host[:port]`. Returns `undefined` if the text is not such an address. */
export function parseAddress(text: string): Address | undefined {
  const [, scheme, host, digits] = pattern.exec(text) ?? [];
  if (host === undefined) return undefined;
  const port = digits === undefined ? undefined : Number(digits);
  if (port !== undefined && (port < 1 || port > portMax)) return undefined;
  return { scheme: scheme?.toLowerCase() as Address["scheme"], host: host.toLowerCase(), port };
}

export function formatAddress({ scheme, host, port }: Required<Address>): string {
  return `${scheme ?? "ws"}://${host}:${String(port)}`;
}

/**
 * Writes a socket's peer as `host:port`, with brackets around an IPv6 address (RFC 3986, 3.2.2). A sender that
 * uses IPv4 has its plain address, also if the port takes both kinds.
 */
export function hostAndPort(peer: {
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
}): string {
  const { remoteAddress = "", remotePort = 0 } = peer;
  const host = remoteAddress.replace(/^::ffff:(?=\d+\.)/, "");
  return `${host.includes(":") ? `[${host}]` : host}:${remotePort}`;
}

/** Returns the host of what `hostAndPort` has written, without brackets. */
export function hostOfPeer(peer: string): string {
  return peer.replace(/^\[|\]?:\d+$/g, "");
}
