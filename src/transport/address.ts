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
