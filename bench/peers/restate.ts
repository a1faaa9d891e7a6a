/**
 * Restate: one server, and a virtual object that its SDK serves from this process over HTTP/2.
 * Storage has the default settings, by which the server syncs its log before it answers.
 */
import { writeFileSync } from "node:fs";
import { createServer } from "node:http2";
import path from "node:path";
import { keyOf, stepCount } from "../lib/load.ts";
import { ownFolder } from "../lib/own-folder.ts";
import type { Subject } from "../lib/subject.ts";
import { httpCounter } from "./http-client.ts";
import { peersFolder, requireLibrary } from "./installed.ts";
import { isLoopbackOnly } from "./loopback-only.ts";
import { freePort, host, listen, postWhenReady, programTimeUs, startProgram } from "./program.ts";

interface ObjectContext {
  get(name: string): Promise<number | null>;
  set(name: string, value: number): void;
  run(name: string, action: () => number): Promise<number>;
}

interface Sdk {
  object(definition: { name: string; handlers: object }): unknown;
  createEndpointHandler(options: { services: unknown[] }): () => void;
}

export const restate: Subject = {
  async serve() {
    if (!isLoopbackOnly()) {
      throw new Error("Restate would contact GitHub: install unshare and ip, or go offline");
    }
    const uri = await serveCounter();
    const { admin, ingress } = await startServer();
    await postWhenReady(`http://${admin}/deployments`, { uri });
    await postWhenReady(`http://${ingress}/counter/ready/increment`);
    return `http://${ingress}`;
  },
  connect: async ([origin = ""]) => httpCounter(origin, (key) => `/counter/${key}/increment`),
  programTimeUs,
};

/** A call runs all steps on a key that has no other call, like the tasks of `cluster/tasks.ts`. */
export const restateStepping: Subject = {
  ...restate,
  async connect([origin = ""]) {
    const counter = httpCounter(origin, (key) => `/counter/${key}/steps`);
    const idle: string[] = [];
    let keyCount = 0;
    return {
      weight: stepCount,
      async call() {
        const key = idle.pop() ?? keyOf(keyCount++);
        await counter.call(key);
        idle.push(key);
      },
    };
  },
};

async function increment(ctx: ObjectContext): Promise<number> {
  const count = ((await ctx.get("count")) ?? 0) + 1;
  ctx.set("count", count);
  return count;
}

async function steps(ctx: ObjectContext): Promise<number> {
  for (let step = 0; step < stepCount; step++) await ctx.run(`step ${step}`, () => step);
  return increment(ctx);
}

async function serveCounter(): Promise<string> {
  // By default the SDK logs every call.
  process.env["RESTATE_LOGGING"] = "ERROR";
  const sdk = requireLibrary("@restatedev/restate-sdk") as Sdk;
  const services = [sdk.object({ name: "counter", handlers: { increment, steps } })];
  return `http://${host}:${await listen(createServer(sdk.createEndpointHandler({ services })))}`;
}

async function startServer(): Promise<{ admin: string; ingress: string }> {
  const cwd = ownFolder();
  const admin = `${host}:${await freePort()}`;
  const ingress = `${host}:${await freePort()}`;
  const configuration = `
    disable-telemetry = true
    log-filter = "error,octocrab=off"
    listen-mode = "tcp"
    bind-ip = "${host}"
    bind-port = ${await freePort()}
    advertised-host = "${host}"
    admin.bind-address = "${admin}"
    ingress.bind-address = "${ingress}"`;
  writeFileSync(path.join(cwd, "restate.toml"), configuration);
  // The package's own launcher would leave the server running when it is killed.
  const binary = `@restatedev/restate-server-${process.platform}-${process.arch}/bin/restate-server`;
  const args = ["--no-logo", "--config-file", "restate.toml"];
  // Variables such as RESTATE_BIND_IP would override the file.
  startProgram(path.join(peersFolder, "node_modules", binary), args, { cwd, env: {} });
  return { admin, ingress };
}
