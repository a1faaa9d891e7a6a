/** Addresses of nodes as people type and paste them. */
import { devAddressesOf } from "./dev/dev-record.ts";
import type { Invocation } from "./verb.ts";

/** `127.0.0.1:7400`, `http://127.0.0.1:7400` and `ws://127.0.0.1:7400/` all give the same address. */
export function addressesOf(given: Invocation["options"][string]): readonly string[] {
  const texts = Array.isArray(given) ? (given as readonly string[]) : [String(given)];
  return texts.map((text) => {
    const [, scheme = "ws", rest = ""] = /^(?:([a-z]+):\/\/)?(.*?)\/?$/is.exec(text.trim()) ?? [];
    return `${scheme.toLowerCase().replace(/^http/, "ws")}://${rest}`;
  });
}

/** The nodes through which a command can reach its cluster. */
export interface Entrances {
  /** The addresses in `--node`, followed by the other nodes of any `dev` that runs one of them. */
  readonly addresses: readonly string[];
  /** `dev` runs these nodes, so it is worth waiting for one that does not answer. */
  readonly areRestarted: boolean;
}

/** How long a command waits for `dev` to restart a node, if no other answers. */
export const restartWaitMs = 15_000;

export function entrancesOf({ options }: Invocation): Entrances {
  const named = addressesOf(options["node"]);
  const ofDev = named.flatMap(devAddressesOf);
  return { addresses: [...new Set([...named, ...ofDev])], areRestarted: ofDev.length > 0 };
}
