/**
 * Durable Objects on `workerd`: a Worker calls one object per key by RPC. Each object has a SQLite
 * database on the local disk, and its answer is held back until its write is committed.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { ownFolder } from "../lib/own-folder.ts";
import type { Subject } from "../lib/subject.ts";
import { httpCounter } from "./http-client.ts";
import { requireLibrary } from "./installed.ts";
import { freePort, host, postWhenReady, programTimeUs, startProgram } from "./program.ts";

const worker = `
import { DurableObject } from "cloudflare:workers";

export class Counter extends DurableObject {
  count = this.ctx.storage.kv.get("count") ?? 0;

  increment() {
    this.ctx.storage.kv.put("count", ++this.count);
    return this.count;
  }
}

export default {
  async fetch(request, env) {
    const key = new URL(request.url).pathname;
    return Response.json(await env.COUNTERS.getByName(key).increment());
  },
};`;

export const durableObjects: Subject = {
  async serve() {
    const workerd = requireLibrary("workerd") as { default: string; compatibilityDate: string };
    const address = `${host}:${await freePort()}`;
    const cwd = ownFolder();
    mkdirSync(path.join(cwd, "objects"));
    writeFileSync(path.join(cwd, "worker.js"), worker);
    writeFileSync(
      path.join(cwd, "config.capnp"),
      configuration(address, workerd.compatibilityDate),
    );
    startProgram(workerd.default, ["serve", "config.capnp"], { cwd });
    await postWhenReady(`http://${address}/ready`);
    return `http://${address}`;
  },
  connect: async ([origin = ""]) => httpCounter(origin, (key) => `/${key}`),
  programTimeUs,
};

/** Without `preventEviction`, objects would leave memory while the other systems take their turns. */
function configuration(address: string, compatibilityDate: string): string {
  return `
using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  sockets = [(name = "http", address = "${address}", http = (), service = "counters")],
  services = [
    (name = "internet", network = (allow = [])),
    (name = "disk", disk = (path = "objects", writable = true)),
    (name = "counters", worker = (
      compatibilityDate = "${compatibilityDate}",
      modules = [(name = "worker.js", esModule = embed "worker.js")],
      bindings = [(name = "COUNTERS", durableObjectNamespace = "Counter")],
      durableObjectNamespaces = [
        (className = "Counter", uniqueKey = "counter", enableSql = true, preventEviction = true),
      ],
      durableObjectStorage = (localDisk = "disk"),
    )),
  ],
);`;
}
