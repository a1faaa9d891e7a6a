/** Determines the address at which other nodes and clients dial a node. */
import { networkInterfaces } from "node:os";
import { LatticeError } from "../model/error.ts";
import { isLinkLocal } from "../model/link-local.ts";
import { formatAddress, parseAddress } from "../transport/address.ts";
import { isLoopbackHost } from "../transport/loopback.ts";
import type { NetworkSettings } from "./network-options.ts";

/** The wildcard hosts, which listen on all addresses of the machine. */
const anywhere: ReadonlySet<string> = new Set(["0.0.0.0", "::", "[::]"]);

type Where = Pick<NetworkSettings, "advertise" | "host" | "secrets">;

/**
 * Returns the `advertise` option, with its missing parts taken from the bound address. A node that
 * listens on several addresses does not guess among them, because the wrong one would work from
 * some machines only.
 * @param bound `ws://host:port`, as programs on this machine reach the node
 * @throws LatticeError `invalid_argument` if the host is ambiguous and `advertise` is not set
 */
export function advertisedAddress(settings: Where, bound: string): string {
  const { advertise, host } = settings;
  const { port, scheme, host: boundHost } = parseAddress(bound)!;
  const given = advertise === undefined ? undefined : parseAddress(advertise);
  return formatAddress({
    scheme: given?.scheme ?? (isEncrypted(settings) ? "wss" : scheme),
    host: given?.host ?? (anywhere.has(host) ? onlyAddress(host) : boundHost),
    port: given?.port ?? port,
  });
}

function isEncrypted({ host, secrets }: Where): boolean {
  return secrets.length > 0 && !isLoopbackHost(host);
}

function onlyAddress(host: string): string {
  const found = Object.values(networkInterfaces())
    .flatMap((addresses = []) => addresses)
    .filter(({ address, internal }) => !internal && !isLinkLocal(address))
    .map(({ address, family }) => (family === "IPv6" ? `[${address}]` : address));
  const version4 = found.filter((address) => !address.startsWith("["));
  const usable = version4.length > 0 ? version4 : host === "0.0.0.0" ? [] : found;
  const [only, ...others] = usable;
  if (only !== undefined && others.length === 0) return only;
  const choice = usable.length === 0 ? "the host name" : usable.join(" or ");
  throw new LatticeError(
    "invalid_argument",
    `startNode: listen.host ${host} does not say where others reach this node: set advertise ` +
      `(--advertise) to ${choice}`,
  );
}
