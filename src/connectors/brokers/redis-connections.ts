/** Connections to one Redis server, or to the nodes of a Redis Cluster. */
import { Module } from "node:module";
import { invalid } from "../../definition/checks/options.ts";
import { Connections } from "./connections.ts";
import { missing, nonEmpty, preload } from "./options.ts";

/** A client that returns bulk strings as buffers. */
export type Client = Awaited<ReturnType<typeof open>>;
type TlsOptions = Readonly<Record<string, unknown>> | undefined;

interface Use {
  readonly stream: string;
  /** The name of the connection. Commands with the same name share one. */
  readonly name: string;
  readonly signal: AbortSignal;
}

const where = "redisStream";
const clientMajorMin = 6;
const redirectsMax = 3;
const homesMax = 65_536;

async function load() {
  try {
    return nonEmpty(await import("@redis/client"));
  } catch (cause) {
    throw missing(where, "@redis/client", cause);
  }
}

export class RedisConnections {
  readonly #url: string;
  readonly #tls: TlsOptions;
  readonly #servers = new Map<string, Connections<Client>>();
  /** The URL of the cluster node that holds each stream, as learned from `MOVED` replies. */
  readonly #homes = new Map<string, string>();

  constructor(url: string, tls: TlsOptions) {
    const { protocol, hostname } = new URL(url);
    if (tls !== undefined && protocol !== "rediss:") {
      throw invalid(where, "tls needs a url that begins with rediss://");
    }
    // Node.js sends no server name (SNI) by itself, and an IP address is not allowed as one.
    const isNamed = !/^[\d.]+$|^\[/.test(hostname);
    this.#url = url;
    this.#tls = isNamed ? { servername: hostname, ...tls } : tls;
    preload(load);
  }

  /** Runs commands on the server that holds the stream. */
  async use<R>({ stream, name, signal }: Use, run: (client: Client) => Promise<R>): Promise<R> {
    for (let redirectCount = 0; ; redirectCount++) {
      const url = this.#homes.get(stream) ?? this.#url;
      try {
        return await this.#connectionsTo(url).use(name, signal, run);
      } catch (error) {
        this.#homes.delete(stream);
        const home = redirectOf(error, url);
        if (home === undefined || redirectCount === redirectsMax) throw explained(error);
        if (this.#homes.size >= homesMax) this.#homes.clear();
        this.#homes.set(stream, home);
      }
    }
  }

  #connectionsTo(url: string): Connections<Client> {
    const connections =
      this.#servers.get(url) ??
      new Connections(
        () => open(url, this.#tls),
        (client) => client.destroy(),
      );
    this.#servers.set(url, connections);
    return connections;
  }
}

async function open(url: string, tls: TlsOptions) {
  const { createClient, RESP_TYPES } = await load();
  const version = clientVersion();
  if (Number.parseInt(version, 10) < clientMajorMin) {
    const needed = `the nodes need version ${clientMajorMin} or later of its client, not ${version}`;
    throw invalid(where, `${needed}: npm install @redis/client@latest`);
  }
  const client = createClient({
    url,
    RESP: 2,
    socket: { ...tls, reconnectStrategy: false },
    commandOptions: { typeMapping: { [RESP_TYPES.BLOB_STRING]: Buffer } },
  });
  // Commands fail with the same error.
  client.on("error", () => undefined);
  return client.connect();
}

/** The version of the installed client, or "" where it cannot be read, as in a bundled node. */
function clientVersion(): string {
  try {
    // Bundlers would follow a `createRequire` that is imported by name, and miss the package.
    const installed = Module.createRequire(import.meta.url);
    return (installed("@redis/client/package.json") as { version: string }).version;
  } catch {
    return "";
  }
}

/** The URL that a `MOVED slot host:port` reply points to. An empty host means the same host. */
function redirectOf(error: unknown, from: string): string | undefined {
  const [, host = "", port] = /\bMOVED \d+ (\S*):(\d+)$/.exec(String(error)) ?? [];
  if (port === undefined) return undefined;
  const url = new URL(from);
  if (host !== "") url.hostname = host.includes(":") ? `[${host}]` : host;
  url.port = port;
  return url.href;
}

/**
 * Replaces Redis's "unknown command" error with advice, because the original quotes arguments that
 * may hold data or a password. Returns other errors unchanged.
 */
function explained(error: unknown): unknown {
  const [, command] = /ERR unknown command .(\w+)/.exec(String(error)) ?? [];
  if (command === undefined) return error;
  const advice = "if it is a Sentinel, use an address that leads to the primary";
  return invalid(where, `the server does not know the command ${command}: ${advice}`);
}
