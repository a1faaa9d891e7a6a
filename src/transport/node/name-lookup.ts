/**
 * Resolves DNS names without caching, because machines change their addresses. One name may stand
 * for several nodes, such as all pods of a service.
 */
import { lookup, type LookupAddress, type LookupOptions } from "node:dns";
import { lookup as lookupAll, resolveSrv } from "node:dns/promises";
import { isIP } from "node:net";
import { isLinkLocal } from "../../model/link-local.ts";
import { formatAddress, parseAddress } from "../address.ts";
import { isLoopbackHost } from "../loopback.ts";

const servicePrefix = "dns+srv://";

/**
 * Expands a join address into one address per machine. A host name with one IP address, or none, is
 * returned unchanged.
 * @param scheme the scheme for `dns+srv://` names, whose records have none
 */
export async function addressesBehind(
  address: string,
  scheme: "ws" | "wss",
): Promise<readonly string[]> {
  if (!address.startsWith(servicePrefix)) return machinesBehind(address);
  const records = await resolveSrv(address.slice(servicePrefix.length)).catch(() => []);
  const targets = records.map(({ name, port }) => formatAddress({ scheme, host: name, port }));
  return (await Promise.all(targets.map(machinesBehind))).flat();
}

async function machinesBehind(address: string): Promise<readonly string[]> {
  const parsed = parseAddress(address);
  if (parsed === undefined || isIP(parsed.host) !== 0 || parsed.host.startsWith("[")) {
    return [address];
  }
  if (isLoopbackHost(parsed.host)) return [address];
  const found = await lookupAll(parsed.host, { all: true }).catch(() => []);
  if (found.length <= 1) return [address];
  return found.map((machine) => formatAddress({ ...parsed, host: hostOf(machine) }));
}

function hostOf({ address, family }: LookupAddress): string {
  return family === 6 ? `[${address}]` : address;
}

type Found = (error: Error | null, address: string | LookupAddress[], family?: number) => void;

/** Works like `dns.lookup`, but omits link-local addresses, which nodes never dial. */
export function lookupReachable(name: string, options: LookupOptions, found: Found): void {
  lookup(name, { ...options, all: true }, (error, addresses) => {
    const reachable = error === null ? addresses.filter((each) => !isLinkLocal(each.address)) : [];
    const [first] = reachable;
    if (first === undefined) found(error ?? new Error(`${name} is link-local only`), []);
    else if (options.all === true) found(null, reachable);
    else found(null, first.address, first.family);
  });
}
