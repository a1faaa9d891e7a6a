/** Starts nginx or Caddy with its configuration from `docs/proxies.md`. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { startNode, type Principal } from "../../src/entry/node.ts";
import { tallyOptions } from "../gateway/support/tally.ts";
import { makeCertificates } from "../support/make-certificate.ts";
import { pickPorts } from "../support/pick-ports.ts";

const manual = await readFile(path.join(repositoryRoot, "docs/proxies.md"), "utf8");
const ann: Principal = { id: "ann", grants: [{ may: ["call", "query", "watch", "observe"] }] };

/** A block of the page, with other addresses and files. */
function blockOf(language: string, changes: Readonly<Record<string, string>>): string {
  let block = manual.split(`\`\`\`${language}\n`)[1]!.split("```", 1)[0]!;
  for (const [from, to] of Object.entries(changes)) {
    assert.ok(block.includes(from), from);
    block = block.replace(from, to);
  }
  return block;
}

/** Each writes its configuration into a folder, and returns its arguments. */
const proxies = {
  async nginx(folder: string, port: number, upstreams: string[]): Promise<string[]> {
    const certificates = await makeCertificates();
    const pair = await certificates.make("app", ["DNS:app.example.org"]);
    await writeFile(path.join(folder, "app.pem"), [
      await readFile(pair.cert),
      await readFile(pair.key),
    ]);
    await certificates.remove();
    const site = blockOf("nginx", {
      "127.0.0.1:7400": upstreams.join("; server "),
      "443 ssl": `127.0.0.1:${port}`,
      "/etc/ssl/app.crt": "app.pem",
      "/etc/ssl/app.key": "app.pem",
    });
    const kinds = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
    const paths = kinds.map((kind) => `${kind}_temp_path ${kind};`).join(" ");
    const main = "daemon off; master_process off; pid nginx.pid; events {}";
    await writeFile(
      path.join(folder, "nginx.conf"),
      `${main} http { access_log off; ${paths} ${site} }`,
    );
    return ["-p", folder, "-c", "nginx.conf", "-e", "stderr"];
  },
  async caddy(folder: string, port: number, upstreams: string[]): Promise<string[]> {
    const site = blockOf("caddyfile", {
      "127.0.0.1:7400": upstreams.join(" "),
      "app.example.org {": `http://:${port} {\n\tbind 127.0.0.1`,
    });
    await writeFile(path.join(folder, "Caddyfile"), `{\n\tadmin off\n\tauto_https off\n}\n${site}`);
    return ["run", "--config", "Caddyfile"];
  },
};

/** @param upstreams the nodes' `host:port`; by default, that of the node which `start` starts */
export async function startBehind(name: keyof typeof proxies, upstreams?: string[]) {
  const [port = 0, nodePort = 0] = await pickPorts(2);
  const folder = await mkdtemp(path.join(tmpdir(), "proxy-"));
  const words = await proxies[name](folder, port, upstreams ?? [`127.0.0.1:${nodePort}`]);
  const env = { ...process.env, XDG_CONFIG_HOME: folder, XDG_DATA_HOME: folder };
  const proxy = spawn(name, words, { cwd: folder, env, stdio: ["ignore", "ignore", "pipe"] });
  const exited = once(proxy, "close");
  let said = "";
  proxy.stderr.on("data", (text: Buffer) => (said += text.toString()));
  const base = `http://127.0.0.1:${port}/lattice`;
  await until(`${name} listens`, patienceMs, async () => {
    assert.equal(proxy.exitCode, null, said);
    return (await fetch(`${base}/healthz/live`).catch(() => undefined)) !== undefined;
  });
  return {
    base,
    start: () =>
      startNode({
        ...tallyOptions,
        listen: { port: nodePort },
        secret: "s".repeat(43),
        auth: () => ann,
      }),
    async [Symbol.asyncDispose]() {
      proxy.kill("SIGKILL");
      await exited;
      await rm(folder, { recursive: true });
    },
  };
}
