/** Parses the node addresses that users give on the command line. */
import { devAddressesOf } from "./dev/dev-record.ts";
import type { Invocation } from "./verb.ts";

/**
 * Normalizes an option's value to WebSocket addresses. `127.0.0.1:7400`, `http://127.0.0.1:7400`
 * and `ws://127.0.0.1:7400/` all give the same address.
 */
export function addressesOf(given: Invocation["options"][string]): readonly string[] {
  const texts = Array.isArray(given) ? (given as readonly string[]) : [String(given)];
  return texts.map((text) => {
    const [, scheme = "ws", rest = ""] = /^(?:([a-z]+):\/\/)?(.*?)\/?$/is.exec(text.trim()) ?? [];
    return `${scheme.toLowerCase().replace(/^http/, "ws")}://${rest}`;
  });
}

/** Gives an address back the slash that it ended with in `--node`. A proxy may serve WebSockets only there. */
export function asGiven(address: string, { options }: Invocation): string {
  const slashed = [options["node"]]
    .flat()
    .map(String)
    .filter((text) => text.trim().endsWith("/"));
  return addressesOf(slashed).includes(address) ? `${address}/` : address;
}

/** The nodes through which a command can reach its cluster. */
export interface Entrances {
  /**
   * The addresses given in `--node`. If one belongs to a `latticework dev` cluster, the addresses
   * of that cluster's other nodes follow.
   */
  readonly addresses: readonly string[];
  /**
   * Whether `latticework dev` restarts these nodes, which makes an unresponsive one worth waiting
   * for.
   */
  readonly areRestarted: boolean;
}

/** How long a command waits for `latticework dev` to restart a node, if no other node answers. */
export const restartWaitMs = 15_000;

export function entrancesOf({ options }: Invocation): Entrances {
  const named = addressesOf(options["node"]);
  const ofDev = named.flatMap(devAddressesOf);
  return { addresses: [...new Set([...named, ...ofDev])], areRestarted: ofDev.length > 0 };
}
