/** Real brokers and a receiver of webhooks on loopback, which end with their test. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { text } from "node:stream/consumers";
import type { TestContext } from "node:test";
import { jetstreamManager } from "@nats-io/jetstream";
import { connect } from "@nats-io/transport-node";
import { createClient } from "@redis/client";
import { HTTP, type CloudEvent } from "cloudevents";
import { Webhook } from "standardwebhooks";
import { pickPorts } from "../../support/pick-ports.ts";

type Ends = Pick<TestContext, "after">;

/** It keeps its port and its folder when it is started again. */
export async function serve(
  t: Ends,
  command: string,
  wordsOf: (port: string, folder: string) => readonly string[],
  ready: string,
) {
  const [port] = await pickPorts(1);
  const folder = mkdtempSync(path.join(tmpdir(), "latticework-broker-"));
  let kill: (signal: NodeJS.Signals) => Promise<unknown> = () => Promise.resolve();
  const start = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const child = spawn(command, wordsOf(String(port), folder));
      const closed = once(child, "close");
      kill = (signal) => (child.kill(signal), closed);
      let said = "";
      for (const stream of [child.stdout, child.stderr]) {
        stream.on("data", (more: Buffer) => {
          if ((said += more.toString()).includes(ready)) resolve();
        });
      }
      closed.then(() => reject(new Error(`${command} has ended: ${said}`)), reject);
    });
  t.after(async () => {
    await kill("SIGKILL");
    rmSync(folder, { recursive: true });
  });
  await start();
  return { port: port!, start, kill: () => kill("SIGKILL"), stop: () => kill("SIGINT") };
}

/** What it has answered is on its disk. */
export async function startRedis(t: Ends, flags: readonly string[] = []) {
  const durable = ["--save", "", "--appendonly", "yes", "--appendfsync", "always"];
  const server = await serve(
    t,
    "redis-server",
    (port, folder) => [
      "--bind",
      "127.0.0.1",
      "--port",
      port,
      "--dir",
      folder,
      ...durable,
      ...flags,
    ],
    "Ready to accept connections",
  );
  const url = `redis://127.0.0.1:${server.port}`;
  const client = createClient({ url, socket: { reconnectStrategy: 100 } });
  await client.on("error", () => undefined).connect();
  t.after(() => client.destroy());
  const entriesOf = async (stream: string) =>
    ((await client.xRange(stream, "-", "+")) ?? []).map(
      ({ message }) => message as Record<"id" | "key" | "data", string>,
    );
  return { ...server, url, client, entriesOf };
}

export async function startNats(t: Ends, flags: readonly string[] = [], connection: object = {}) {
  const server = await serve(
    t,
    "nats-server",
    (port, folder) => [
      "--addr",
      "127.0.0.1",
      "--port",
      port,
      "--jetstream",
      "--store_dir",
      folder,
      ...flags,
    ],
    "Server is ready",
  );
  const servers = `nats://127.0.0.1:${server.port}`;
  const nats = await connect({
    servers,
    maxReconnectAttempts: -1,
    reconnectTimeWait: 100,
    ...connection,
  });
  t.after(() => nats.close());
  const manager = await jetstreamManager(nats);
  return { ...server, servers, streams: manager.streams, client: manager.jetstream() };
}

export const secret = `whsec_${Buffer.from("what only the tests' receiver knows").toString("base64")}`;

/** Takes only valid CloudEvents with a valid signature. */
export async function startReceiver(
  t: Ends,
  statusFor: (event: CloudEvent<unknown>) => number = () => 204,
) {
  const events: CloudEvent<unknown>[] = [];
  const server = await listen(t, (request, response) => {
    text(request)
      .then((body) => {
        const { headers } = request;
        new Webhook(secret).verify(body, headers as Record<string, string>);
        const event = HTTP.toEvent({ headers, body }) as CloudEvent<unknown>;
        event.validate();
        const status = statusFor(event);
        if (status < 300) events.push(event);
        return status;
      })
      .catch(() => 401)
      .then((status) => response.writeHead(status, { location: "/elsewhere" }).end())
      .catch(() => undefined);
  });
  return { ...server, events };
}

export async function listen(t: Ends, listener: RequestListener) {
  const server = createServer(listener);
  await once(server.listen(0, "127.0.0.1"), "listening");
  const close = (): void => server.close().closeAllConnections();
  t.after(close);
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/in`, close };
}
