/** The commands of `docs/networks.md` that make certificates are run as they stand there. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { nodePlatform } from "../../src/platform/node/node-platform.ts";
import { Certificate } from "../../src/transport/node/certificate.ts";
import { requires } from "../support/requires.ts";

test("the certificate that the page makes is one for a node", requires("openssl"), async () => {
  const page = await readFile(path.join(repositoryRoot, "docs/networks.md"), "utf8");
  const commands = /```sh\n(openssl [\s\S]*?)```/.exec(page)?.[1] ?? "";
  const folder = await mkdtemp(path.join(tmpdir(), "networks-"));
  await promisify(execFile)("sh", ["-ec", commands], { cwd: folder });
  const platform = nodePlatform({ logLevel: "silent" });
  const files = { key: path.join(folder, "node-1.key"), cert: path.join(folder, "node-1.crt") };
  const made = new X509Certificate(new Certificate(files, platform).pair.cert);
  const authority = new X509Certificate(await readFile(path.join(folder, "ca.crt")));
  assert.ok(made.verify(authority.publicKey));
  assert.equal(made.checkHost("node-1.example.org"), "node-1.example.org");
  assert.ok(!made.ca);
  // As strictly as Python 3.13 does by default.
  const verify = ["verify", "-x509_strict", "-purpose", "sslserver", "-CAfile", "ca.crt"];
  await promisify(execFile)("openssl", [...verify, "node-1.crt"], { cwd: folder });
  platform.close();
  await rm(folder, { recursive: true });
});
