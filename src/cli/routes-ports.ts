/** `--routes-port` for the commands that run several nodes, each on the next port. */
import { UsageError } from "./usage-error.ts";

const portMax = 65_535;

/**
 * Returns the first node's port for routes, if the flag is given.
 * @param port the first node's own port, or 0 if the nodes' ports are yet to be picked
 * @throws UsageError if the ports of `nodeCount` nodes do not exist, or overlap with the nodes' own
 */
export function firstRoutesPort(
  flag: unknown,
  port: number,
  nodeCount: number,
): number | undefined {
  if (flag === undefined) return undefined;
  const first = Number(flag);
  const highest = portMax - nodeCount + 1;
  if (!Number.isInteger(first) || first < 1 || first > highest)
    throw new UsageError(`--routes-port takes a whole number from 1 to ${highest}`);
  if (port === 0 || Math.abs(first - port) >= nodeCount) return first;
  const rangeFrom = (from: number): string =>
    nodeCount === 1 ? `port ${from}` : `the ports ${from} to ${from + nodeCount - 1}`;
  throw new UsageError(
    `the routes would get ${rangeFrom(first)}, and the nodes ${rangeFrom(port)}: choose another --routes-port`,
  );
}
