/**
 * The Dockerfile and the manifests of `examples/deploy` at work: the steps of the one are done by hand,
 * and the pods of the other are processes on machines that are made of network namespaces.
 */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, before, test } from "node:test";
import { functionsFile } from "../../src/cli/init/template.ts";
import { Project } from "../package/project.ts";
import { HostNetwork } from "../support/host-network.ts";
import { makeCertificates } from "../support/make-certificate.ts";
import { requires } from "../support/requires.ts";
import { runNpm } from "../support/run-command.ts";
import { runProgram } from "../support/run-program.ts";
import { buildImage, type Image } from "./image.ts";
import { Pod, type Surroundings } from "./pod.ts";

const needs = requires("netns", "openssl", "wget");
const service = "latticework.default.svc";
const clientService = "latticework-clients.default.svc";
/** By the names that Kubernetes gives them, the machines that they run on. */
const machines = { "latticework-0": "a", "latticework-1": "b", "latticework-2": "c" };
const podNames = Object.keys(machines) as (keyof typeof machines)[];
const token = "ann's token";

/** What a user adds to the functions of a new project, so that clients may come. */
const authLines = `
import { tokenAuth } from "latticework/node";
export const auth = tokenAuth([
  { id: "ann", sha256: "${createHash("sha256").update(token).digest("hex")}", grants: [{ may: ["call", "query", "watch"] }] },
]);
`;

const client = `
import { connect } from "latticework/client";
const client = await connect({ nodes: ["wss://${clientService}:7400"], auth: "${token}" });
const cart = client.get("cart", "ann");
if (process.argv[2] === "add") await cart.add();
console.log(JSON.stringify(await cart.items()));
await client.close();
`;

const folder = mkdtempSync(path.join(tmpdir(), "latticework-deploy-"));
let image: Image;

before(async () => {
  if (needs.skip !== undefined) return;
  const [context, built] = [path.join(folder, "shop"), path.join(folder, "image")];
  for (const each of [context, built]) mkdirSync(each);
  const project = await Project.create();
  const tarball = path.basename(project.packed.tarball);
  copyFileSync(project.packed.tarball, path.join(context, tarball));
  project.remove();
  writeFileSync(path.join(context, "functions.ts"), functionsFile + authLines);
  writeFileSync(path.join(context, "package.json"), `{ "private": true, "type": "module" }`);
  const install = ["install", "--package-lock-only", "--prefer-offline", "--no-audit", "--no-fund"];
  await runNpm([...install, `./${tarball}`], { cwd: context });
  image = await buildImage(context, built);
  writeFileSync(path.join(built, "client.js"), client);
});

after(() => {
  rmSync(folder, { recursive: true, force: true });
});

test(
  "pods find each other, serve clients, and lose nothing when one or all restart",
  needs,
  async () => {
    const certificates = await makeCertificates();
    const network = await HostNetwork.create([...Object.values(machines), "client"]);
    const pods = new Map<string, Pod>();
    try {
      await network.setNames({
        [service]: Object.values(machines),
        [clientService]: Object.values(machines),
        ...Object.fromEntries(podNames.map((name) => [`${name}.${service}`, [machines[name]]])),
      });
      await certificates.make("tls", [
        `DNS:${clientService}`,
        `DNS:${service}`,
        `DNS:*.${service}`,
      ]);
      const start = (name: keyof typeof machines): void => {
        const surroundings: Surroundings = {
          image,
          secrets: { "latticework/secret": "s".repeat(43) },
          volumes: { "/tls": certificates.folder, "/data": path.join(folder, name) },
        };
        pods.set(name, new Pod(name, network.place(machines[name]), surroundings));
      };
      const call = async (...words: readonly string[]): Promise<unknown> => {
        const authority = path.join(certificates.folder, "ca.crt");
        const { inside = [] } = network.place("client");
        const [command = "", ...args] = [...inside, process.execPath, "client.js", ...words];
        const env = { NODE_EXTRA_CA_CERTS: authority };
        const { code, output } = await runProgram(command, args, { cwd: image.folder, env });
        assert.equal(code, 0, output);
        return JSON.parse(output);
      };

      for (const name of podNames) start(name);
      await Promise.all([...pods.values()].map((pod) => pod.ready()));
      assert.deepEqual(await call("add"), { tea: 1 });
      const last = podNames.at(-1)!;
      assert.equal(await pods.get(last)?.passes(image.healthCheck), true);
      assert.equal(await pods.get(last)?.stop(), 0);
      start(last);
      await pods.get(last)?.ready();
      assert.deepEqual(await call(), { tea: 1 });

      await Promise.all([...pods.values()].map((pod) => pod.stop()));
      for (const name of podNames) start(name);
      await Promise.all([...pods.values()].map((pod) => pod.ready()));
      assert.deepEqual(await call(), { tea: 1 });
    } finally {
      for (const pod of pods.values()) await pod.kill();
      await network.remove();
      await certificates.remove();
    }
  },
);
