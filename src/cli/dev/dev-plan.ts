/** Validates the options of `latticework dev` and derives the start settings of its nodes. */
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { createServer } from "node:net";
import path from "node:path";
import { addressesOf } from "../addresses.ts";
import { firstRoutesPort } from "../routes-ports.ts";
import { UsageError } from "../usage-error.ts";
import type { Invocation } from "../verb.ts";

const nodesMax = 16;
const portMax = 65_535;
/**
 * The range from which `--port 0` picks. It lies below the ports that operating systems give to
 * outgoing connections, any of which could otherwise take a node's port while that node starts.
 */
const [pickedPortMin, pickedPortMax] = [12_000, 32_000];

export interface DevPlan {
  readonly file: string;
  /** Each node's port, and its `dev-node` arguments other than `--port` and `--join`. */
  readonly nodes: readonly { readonly port: number; readonly words: readonly string[] }[];
  /** The first node's port for routes, if they have ports of their own. */
  readonly routesPort: number | undefined;
  /** The addresses of nodes to join that this `dev` does not run. */
  readonly join: readonly string[];
  readonly hasDisks: boolean;
  /** Whether the data folders hold the data of an earlier run. */
  readonly isResumed: boolean;
}

/** Works out how to start the nodes of `dev`. @throws UsageError for invalid options */
export async function planOf({ words: [file = ""], options }: Invocation): Promise<DevPlan> {
  const count = wholeNumberOf("nodes", options["nodes"], 1, nodesMax);
  const port = wholeNumberOf("port", options["port"], 0, portMax - count + 1);
  const routesPort = firstRoutesPort(options["routesPort"], port, count);
  const routesPorts =
    routesPort === undefined ? [] : Array.from({ length: count }, (_, at) => routesPort + at);
  const dataDir = options["dataDir"] as string | undefined;
  const folderOf = (index: number): string => path.join(dataDir ?? "", `node-${index + 1}`);
  let storedCount = 0;
  while (dataDir !== undefined && existsSync(folderOf(storedCount))) storedCount += 1;
  if (storedCount > count) {
    const stored = String(storedCount);
    throw new UsageError(
      `${dataDir ?? ""} holds the data of ${stored} nodes: add --nodes ${stored}, or use another folder`,
    );
  }
  // Nodes that resume start together, so they must know each other's ports beforehand.
  const picked = port === 0 ? await freePorts(count, routesPorts) : [];
  const nodes = Array.from({ length: count }, (_, index) => ({
    port: picked[index] ?? port + index,
    words: [
      ...["dev-node", file, "--cluster", String(options["cluster"])],
      ...["--log", String(options["log"])],
      ...(routesPort === undefined ? [] : ["--routes-port", String(routesPorts[index])]),
      ...(dataDir === undefined ? [] : ["--data-dir", folderOf(index)]),
    ],
  }));
  const join = addressesOf(options["join"] ?? []);
  return {
    file,
    nodes,
    routesPort,
    join,
    hasDisks: dataDir !== undefined,
    isResumed: storedCount > 0,
  };
}

function wholeNumberOf(name: string, text: unknown, min: number, max: number): number {
  const number = Number(text);
  if (Number.isInteger(number) && number >= min && number <= max) return number;
  throw new UsageError(`--${name} takes a whole number from ${min} to ${max}`);
}

async function freePorts(count: number, taken: readonly number[]): Promise<readonly number[]> {
  const ports = new Set<number>();
  while (ports.size < count) {
    const port = randomInt(pickedPortMin, pickedPortMax);
    if (!taken.includes(port) && (await isFree(port))) ports.add(port);
  }
  return [...ports];
}

async function isFree(port: number): Promise<boolean> {
  const server = createServer().listen(port, "127.0.0.1");
  try {
    await once(server, "listening");
  } catch (error) {
    // Any other error would recur on every port, and the node explains it when it starts.
    return (error as NodeJS.ErrnoException).code !== "EADDRINUSE";
  }
  await once(server.close(), "close");
  return true;
}
