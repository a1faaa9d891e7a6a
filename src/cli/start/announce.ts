/** The message that `latticework start` prints once it is serving. */
import { consoleAddress } from "../console-address.ts";
import type { Terminal } from "../terminal.ts";

export interface Started {
  readonly id: string;
  readonly address: string;
  readonly cluster: string;
}

export function announce(terminal: Terminal, started: Started, host: string | undefined): void {
  const { id, address, cluster } = started;
  terminal.result({ id, address, cluster }, () => `● ${address}  cluster "${cluster}"`);
  const near = isAnywhere(host) ? `ws://127.0.0.1:${new URL(address).port}` : address;
  terminal.comment(`  console  ${consoleAddress(near)}`);
  terminal.next(["status", "--node", near]);
}

/**
 * Whether a host is a wildcard address (`0.0.0.0` or `::`). A node that listens there is also
 * reachable over loopback, which needs no TLS certificate.
 */
export function isAnywhere(host: string | undefined): boolean {
  return host === "0.0.0.0" || host === "::";
}
