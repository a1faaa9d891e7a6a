/** The message that `latticework start` prints once it is serving. */
import type { Functions } from "latticework";
import type { Node } from "latticework/node";
import { heldRemark } from "../../views/bucket-views.ts";
import { consoleAddress } from "../console-address.ts";
import { pasteable } from "../pasteable.ts";
import type { Terminal } from "../terminal.ts";

export interface Started {
  readonly id: string;
  readonly address: string;
  readonly cluster: string;
  /** The address of the routes' own port, if they have one. */
  readonly routesAddress?: string | undefined;
  /** The node's data folder, if it has one. */
  readonly dataDir?: string | undefined;
  /** The URL of the node's bucket, if it has one. */
  readonly bucket?: string | undefined;
  /** The time of the instant that the cluster was copied from, while the copy is held. */
  readonly heldAt?: number | undefined;
}

export function startedOf(node: Node<Functions>): Started {
  const { id, address, routesAddress } = node;
  const { cluster, disk, bucket, heldAt } = node.status();
  return {
    id,
    address,
    cluster,
    routesAddress,
    dataDir: disk?.folder,
    bucket: bucket?.url,
    heldAt,
  };
}

export function announce(terminal: Terminal, started: Started, host: string | undefined): void {
  const { id, address, cluster, routesAddress, dataDir, bucket, heldAt } = started;
  terminal.result(
    { id, address, cluster, routesAddress, dataDir, bucket, heldAt },
    () => `● ${address}  cluster "${cluster}"`,
  );
  const near = isAnywhere(host) ? `ws://127.0.0.1:${new URL(address).port}` : address;
  if (routesAddress !== undefined) terminal.comment(`  routes   ${routesAddress}`);
  terminal.comment(`  console  ${consoleAddress(near)}`);
  terminal.comment(`  data     ${dataDir ?? "in memory"}`);
  if (bucket !== undefined) terminal.comment(`  bucket   ${bucket}`);
  if (heldAt !== undefined) {
    const { what, advice, command } = heldRemark(heldAt);
    terminal.comment(terminal.paint("yellow", `● PAUSED: ${what}`));
    terminal.comment(`  ${advice}: ${pasteable([...command, "--node", near])}`);
  }
  terminal.next(["status", "--node", near]);
}

/**
 * Whether a host is a wildcard address (`0.0.0.0` or `::`). A node that listens there is also
 * reachable over loopback, which needs no TLS certificate.
 */
export function isAnywhere(host: string | undefined): boolean {
  return host === "0.0.0.0" || host === "::";
}
