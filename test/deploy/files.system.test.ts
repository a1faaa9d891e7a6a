/** What stands in the files of `examples/deploy` is there and fits: variables, fields, times, units. */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import type { IService } from "kubernetes-models/v1/Service";
import { parse } from "yaml";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { verbs } from "../../src/cli/verbs.ts";
import { checkNodeOptions } from "../../src/node/options.ts";
import { HostNetwork } from "../support/host-network.ts";
import { makeCertificates } from "../support/make-certificate.ts";
import { requires } from "../support/requires.ts";
import { runProgram } from "../support/run-program.ts";
import { complaintsOf, container, manifests, podSpec, statefulSet } from "./manifests.ts";

const folder = path.join(repositoryRoot, "examples/deploy");
const read = (file: string): string => readFileSync(path.join(folder, file), "utf8");
const unit = "latticework.service";
/** The script with which the unit waits for its node, as systemd passes it to the shell. */
const startProbe = /^ExecStartPost=.*? -c '(.*)'$/m
  .exec(read(unit).replaceAll("\\\n", " "))![1]!
  .replaceAll("$$", "$");
/** A proxy that nothing answers at. */
const proxy = { http_proxy: "http://127.0.0.1:1" };

test("every variable is an option of start, or brings the secret", () => {
  const start = verbs.find(({ usage }) => usage.startsWith("start "));
  const known = (start?.options ?? [])
    .filter(({ flags }) => flags.includes("<"))
    .map(({ flags }) => /^--([a-z-]+)/.exec(flags)![1]!.replaceAll("-", "_").toUpperCase());
  const secrets = ["SECRET", "SECRET_FILE"];
  for (const file of readdirSync(folder)) {
    const set = [...read(file).matchAll(/^[^#\n]*\bLATTICEWORK_([A-Z_]+)/gm)];
    for (const [, name = ""] of set) {
      assert.ok([...known, ...secrets].includes(name), `${file}: there is no LATTICEWORK_${name}`);
    }
  }
});

test("Kubernetes knows every field of the manifests", () => {
  assert.deepEqual(complaintsOf(manifests), []);
  const [service] = manifests;
  assert.match(complaintsOf([{ ...service!, spek: {} } as typeof service & object])[0]!, /spek/);
});

test("whoever ends a node gives it the time to hand over", () => {
  const { leaveBudgetMs } = checkNodeOptions({ functions: {} });
  const [, seconds] = /^TimeoutStopSec=(\d+)$/m.exec(read(unit)) ?? [];
  for (const given of [Number(seconds), podSpec.terminationGracePeriodSeconds ?? 0]) {
    assert.ok(given * 1_000 > leaveBudgetMs, `${given} s are too few`);
  }
});

test("every node has a data folder that it may write and that outlasts it", () => {
  const folderIn = (file: string): string | undefined =>
    /LATTICEWORK_DATA_DIR=(\S+)/.exec(read(file))?.[1];
  const [, stateDirectory = ""] = /^StateDirectory=(.+)$/m.exec(read(unit)) ?? [];
  assert.equal(folderIn(unit), `/var/lib/${stateDirectory}`);
  assert.equal(folderIn("Dockerfile"), /^VOLUME (.+)$/m.exec(read("Dockerfile"))?.[1] ?? "");
  const { value } = container.env!.find(({ name }) => name === "LATTICEWORK_DATA_DIR")!;
  const mount = container.volumeMounts!.find(({ mountPath }) => mountPath === value);
  const claims = statefulSet.spec!.volumeClaimTemplates!.map(({ metadata }) => metadata?.name);
  assert.deepEqual(claims, [mount?.name]);
  assert.equal(podSpec.securityContext?.fsGroup, podSpec.securityContext?.runAsUser);
});

test("clients are sent to nodes that are ready, and nodes find each other before that", () => {
  const showsUnready = (service: string | undefined): boolean => {
    const services = manifests.filter(({ kind }) => kind === "Service") as IService[];
    const { spec } = services.find(({ metadata }) => metadata?.name === service)!;
    return spec?.publishNotReadyAddresses === true;
  };
  const [, forClients] = /Clients connect to wss:\/\/([\w-]+)/.exec(read("kubernetes.yaml")) ?? [];
  assert.equal(showsUnready(forClients), false);
  assert.equal(showsUnready(statefulSet.spec!.serviceName), true);
});

test("systemd takes the units, with and without the drop-in", requires("systemd"), (t) => {
  const units = mkdtempSync(path.join(tmpdir(), "latticework-units-"));
  t.after(() => rmSync(units, { recursive: true }));
  cpSync(folder, units, { recursive: true });
  const verify = (...names: readonly string[]): void => {
    const words = ["verify", ...names.map((name) => path.join(units, name))];
    const { status, stderr } = spawnSync("systemd-analyze", words, { encoding: "utf8" });
    // It looks whether the commands are there, and Node.js may be elsewhere.
    const complaints = stderr.split("\n").filter((line) => !/^$|is not executable/.test(line));
    assert.deepEqual([complaints, status === null], [[], false]);
  };
  verify(unit);
  cpSync(path.join(folder, "idle.conf"), path.join(units, `${unit}.d/idle.conf`));
  verify(unit, "latticework.socket");
});

test(
  "after an idle exit, the drop-in sets an alarm for the wake file",
  requires("systemd"),
  (t) => {
    const runtime = mkdtempSync(path.join(tmpdir(), "latticework-wake-"));
    t.after(() => rmSync(runtime, { recursive: true }));
    const [, written = ""] = /^ExecStopPost=.*? -c '(.*)'$/ms.exec(read("idle.conf")) ?? [];
    const script = written.replaceAll("\\\n", " ").replaceAll(/([$%])\1/g, "$1");
    // The real ones would set an alarm on this machine, and tell the present time.
    writeFileSync(path.join(runtime, "systemd-run"), '#!/bin/sh\necho "$@"', { mode: 0o755 });
    writeFileSync(path.join(runtime, "date"), "#!/bin/sh\necho 1000", { mode: 0o755 });
    const alarmFor = (text?: string): string => {
      if (text !== undefined) writeFileSync(path.join(runtime, "wake"), text);
      const env = { PATH: `${runtime}:${process.env["PATH"] ?? ""}`, RUNTIME_DIRECTORY: runtime };
      const { stdout, stderr } = spawnSync("/bin/sh", ["-c", script], { env, encoding: "utf8" });
      return /--on-active=(\S+)/.exec(stdout)?.[1] ?? stdout + stderr;
    };
    const texts = [undefined, "", "4600\n", "900\n", "$(echo x)"];
    assert.deepEqual(texts.map(alarmFor), ["", "", "3600", "1", ""]);
  },
);

test(
  "a start under systemd lasts until the node is ready, or has died",
  requires("wget"),
  async (t) => {
    const asked: unknown[] = [];
    const node = createServer(({ url }, response) => {
      response.writeHead(asked.push(url) < 2 ? 503 : 200).end();
    });
    await new Promise<void>((resolve) => node.listen(0, "127.0.0.1", resolve));
    t.after(() => node.close());
    const waitFor = (pid: number) =>
      runProgram("/bin/sh", ["-c", startProbe], {
        cwd: folder,
        env: {
          ...proxy,
          MAINPID: `${pid}`,
          LATTICEWORK_PORT: `${(node.address() as AddressInfo).port}`,
        },
      });
    await waitFor(spawnSync("true").pid);
    assert.equal(asked.length, 0);
    assert.equal((await waitFor(process.pid)).code, 0);
    assert.deepEqual(asked, ["/healthz/ready", "/healthz/ready"]);
  },
);

test(
  "a start under systemd ends on any address, with or without a certificate",
  requires("netns", "openssl", "wget"),
  async (t) => {
    const network = await HostNetwork.create(["a"]);
    const certificates = await makeCertificates();
    t.after(() => Promise.all([network.remove(), certificates.remove()]));
    await network.setNames({ "a.test": ["a"] });
    const [ip = "", ...inside] = network.place("a").inside!;
    spawnSync(ip, [...inside, "ip", "address", "add", "fd77::1/64", "dev", "eth0", "nodad"]);
    const tls = await certificates.make("node", ["DNS:a.test"]);
    const program = `const { startNode } = await import("latticework/node");
    await startNode({ functions: {}, ...JSON.parse(process.argv[1]) });`;
    const hosts = [network.addressOf("a"), "fd77::1", "[fd77::1]", "a.test", "0.0.0.0", "::"];
    for (const [index, host] of hosts.entries()) {
      const listen = { host, port: 7_400 + index };
      const options = { listen, advertise: "a.test", secret: "s".repeat(43), partitions: 1 };
      const given = JSON.stringify(index % 2 === 0 ? { ...options, tls } : options);
      const words = [...inside, process.execPath, "--input-type=module", "-e", program, given];
      const node = spawn(ip, words, { cwd: repositoryRoot, stdio: "ignore" });
      const exited = once(node, "exit");
      const env = {
        ...proxy,
        MAINPID: `${node.pid}`,
        LATTICEWORK_HOST: host,
        LATTICEWORK_PORT: `${listen.port}`,
      };
      const { code } = await runProgram(ip, [...inside, "/bin/sh", "-c", startProbe], {
        cwd: folder,
        env,
      });
      const wasRunning = node.kill("SIGKILL");
      await exited;
      assert.deepEqual({ host, code, wasRunning }, { host, code: 0, wasRunning: true });
    }
  },
);

test("the probes of containers ignore http_proxy", requires("busybox"), async (t) => {
  const node = createServer((_, response) => response.end("yes"));
  await new Promise<void>((resolve) => node.listen(0, "127.0.0.1", resolve));
  t.after(() => node.close());
  const { startupProbe, readinessProbe, livenessProbe } = container;
  const probes = [startupProbe, readinessProbe, livenessProbe].map(
    (probe) => probe!.exec!.command!,
  );
  probes.push(/^HEALTHCHECK CMD (.*)$/m.exec(read("Dockerfile"))![1]!.split(" "));
  for (const probe of probes) {
    const words = probe.map((word) =>
      word.replace("7400", `${(node.address() as AddressInfo).port}`),
    );
    const end = await runProgram("busybox", words, { cwd: folder, env: proxy });
    assert.deepEqual(end, { code: 0, output: "yes" });
  }
});

test("no two pods share a machine", () => {
  const { labels } = statefulSet.spec!.template.metadata!;
  assert.deepEqual(
    podSpec.affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution,
    [{ topologyKey: "kubernetes.io/hostname", labelSelector: { matchLabels: labels } }],
  );
});

test("KEDA scales the StatefulSet by the gauge, and removes one pod in five minutes", () => {
  const { spec } = parse(read("keda.yaml")) as { spec: Record<string, unknown> };
  assert.deepEqual(spec["scaleTargetRef"], {
    kind: "StatefulSet",
    name: statefulSet.metadata!.name,
  });
  assert.equal(spec["minReplicaCount"], statefulSet.spec!.replicas);
  assert.match(
    JSON.stringify(spec["advanced"]),
    /"scaleDown":.*"policies":\[\{"type":"Pods","value":1,"periodSeconds":300\}\]/,
  );
});

test("KEDA's query reads only this cluster, and gets every step down past the autoscaler's tolerance", () => {
  const { spec } = parse(read("keda.yaml")) as {
    spec: { maxReplicaCount: number; triggers: [{ metadata: { query: string } }] };
  };
  const { query } = spec.triggers[0].metadata;
  assert.doesNotMatch(query, /latticework_\w+\b(?!\{namespace="default", pod=~)/);
  const factor = Number(/^([\d.]+) \*/.exec(query)?.[1] ?? 1);
  const pods = spec.maxReplicaCount;
  assert.ok((factor * (pods - 1)) / pods < 0.9);
});
