/**
 * `locked`: a node with a secret and `auth`. Strangers try every door: clients that show nothing,
 * something expired, or that lack a grant, a page of another origin, and a node with another secret.
 * Then thousands of connections begin and never say who they are, while a client that does comes in.
 *
 * Control: `auth` admits everybody, so no client is refused.
 */
import { fork, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { connect as dial, type Socket } from "node:net";
import { setTimeout as pause } from "node:timers/promises";
import { bundle } from "../../../scripts/programs/bundle.ts";
import { connect } from "../../../src/entry/client.ts";
import { LatticeError, pipe } from "../../../src/entry/main.ts";
import { startNode } from "../../../src/entry/node.ts";
import { CliProcess } from "../../cli/cli-process.ts";
import type { functions, LockedNodeReport } from "./locked/node.ts";
import {
  atMost,
  exactly,
  type Figure,
  type Proof,
  type ProofOptions,
  type Verdict,
} from "../proof.ts";
import { targets } from "../targets.ts";

type Functions = typeof functions;

const secret = "s".repeat(43);
const mebibyte = 1024 * 1024;
/** To connect: how fast it goes is judged at full size only. */
const timeoutMs = 60_000;
/** Connections opened in one go. */
const wave = 250;

async function run({ control, smoke, say }: ProofOptions): Promise<Verdict> {
  const [program = ""] = await bundle(["test/proof/interfaces/locked/node.ts"]);
  const child = fork(program, [secret, control ? "open" : "locked"], { execArgv: [] });
  try {
    const [{ address = "" }] = (await once(child, "message")) as [LockedNodeReport];
    say("trying the doors");
    const doors = [...(await clientsOf(address)), await pageOf(address), await nodeOf(address)];
    const connections = smoke ? targets.locked.smokeConnections : targets.locked.connections;
    say(`opening ${connections} connections that say nothing`);
    const flood = await floodOf(address, child, connections);
    return {
      figures: [...doors, ...(smoke ? flood.slice(0, 1) : flood)],
      counts: { doors: doors.length, connections },
      records: [],
    };
  } finally {
    child.kill("SIGKILL");
  }
}

/** What each stranger among the clients is told, at each door. */
async function clientsOf(address: string): Promise<readonly Figure[]> {
  const strangers = [
    ["no token", undefined, "unauthenticated"],
    ["an expired token", "expired", "unauthenticated"],
    ["a grant for another function", "voter", "permission_denied"],
  ] as const;
  const figures: Figure[] = [];
  for (const [name, token, code] of strangers) {
    for (const [door, tryIt] of Object.entries(doors)) {
      const told = await tryIt(address, token);
      figures.push(exactly(`${name}, by ${door}`, told, code));
    }
  }
  return figures;
}

type Door = (address: string, token: string | undefined) => Promise<string>;

const doors: Readonly<Record<string, Door>> = {
  call: (address, token) => asClient(address, token, (client) => client.get("ledger", "a").vote()),
  watch: (address, token) =>
    asClient(address, token, async (client) => {
      for await (const state of client.get("ledger", "a").watch()) return state;
      return undefined;
    }),
  "a later stage of a pipe": (address, token) =>
    asClient(address, token, (client) =>
      pipe(client.get("poll", "a").vote, client.get("ledger", "a").vote)(),
    ),
  async HTTP(address, token) {
    const url = `${address.replace("ws", "http")}/fn/ledger/a/vote`;
    const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
    const response = await fetch(url, { method: "POST", headers });
    const { code = "answered" } = (await response.json()) as { readonly code?: string };
    return code;
  },
  async "the command line"(address, token = "") {
    const env = { LATTICEWORK_TOKEN: token };
    const words = ["call", "ledger/a", "vote", "--node", address, "--json"];
    const { how, stderr } = await new CliProcess(words, { env }).ended;
    if (how === 0) return "answered";
    return (JSON.parse(stderr) as { readonly error: { readonly code: string } }).error.code;
  },
};

async function asClient(
  address: string,
  auth: string | undefined,
  ask: (client: Awaited<ReturnType<typeof connect<Functions>>>) => Promise<unknown>,
): Promise<string> {
  try {
    await using client = await connect<Functions>({ nodes: [address], auth, timeoutMs });
    await ask(client);
    return "answered";
  } catch (error) {
    return error instanceof LatticeError ? error.code : String(error);
  }
}

async function pageOf(address: string): Promise<Figure> {
  const headers = { origin: "http://elsewhere.example", authorization: "Bearer voter" };
  const url = `${address.replace("ws", "http")}/fn/poll/a/votes`;
  const { status } = await fetch(url, { headers });
  return exactly("a page of another origin", status, 403);
}

async function nodeOf(address: string): Promise<Figure> {
  const told = await startNode({
    functions: {},
    secret: "o".repeat(43),
    join: [address],
    listen: { port: 0 },
    logger: "silent",
  }).then(
    async (node) => {
      await node.leave();
      return "joined";
    },
    (error: unknown) => (error as LatticeError).code,
  );
  return exactly("a node with another secret", told, "unauthenticated");
}

/** Each third only dials, begins a request, or begins a WebSocket, and then says nothing. */
const beginnings = [
  "",
  "GET / HTTP/1.1\r\nhost: 127.0.0.1\r\n",
  "GET / HTTP/1.1\r\nhost: 127.0.0.1\r\nupgrade: websocket\r\nconnection: upgrade\r\n" +
    "sec-websocket-version: 13\r\nsec-websocket-key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n",
];

async function floodOf(
  address: string,
  child: ChildProcess,
  count: number,
): Promise<readonly [Figure, ...Figure[]]> {
  const { port } = new URL(address);
  const sockets: Socket[] = [];
  /** After a quarter: by then everything that they can make the node do has happened. */
  let liveThen = 0;
  let liveMax = 0;
  let slowestMs = 0;
  let refusedCount = 0;
  while (sockets.length < count) {
    for (let made = 0; made < wave; made += 1) {
      const socket = dial(Number(port), "127.0.0.1");
      socket.on("error", () => undefined);
      socket.write(beginnings[sockets.length % beginnings.length]!);
      sockets.push(socket);
    }
    const startedAt = performance.now();
    const told = await asClient(address, "voter", (client) => client.get("poll", "a").vote());
    slowestMs = Math.max(slowestMs, performance.now() - startedAt);
    if (told !== "answered") refusedCount += 1;
    liveMax = Math.max(liveMax, await liveBytesOf(child));
    if (sockets.length <= count / 4) liveThen = liveMax;
    await pause(0);
  }
  for (const socket of sockets) socket.destroy();
  const grownMiB = (liveMax - liveThen) / mebibyte;
  return [
    exactly("honest clients that were refused meanwhile", refusedCount, 0),
    atMost("the slowest honest client", slowestMs, targets.locked.connectMsMax, "ms"),
    atMost(
      "growth of the node's live memory from a quarter of them on",
      grownMiB,
      targets.locked.grownMiBMax,
      "MiB",
    ),
  ];
}

async function liveBytesOf(child: ChildProcess): Promise<number> {
  child.send("memory");
  const [{ liveBytes = 0 }] = (await once(child, "message")) as [LockedNodeReport];
  return liveBytes;
}

export const proof: Proof = { control: "`auth` admits everybody", run };
