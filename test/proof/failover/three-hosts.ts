/**
 * `three-hosts`: nodes on three machines, made of network namespaces, each with an address and a name,
 * and a client on a fourth. They listen on all addresses, share a secret, speak TLS and join through
 * one name that stands for all three.
 *
 *   b is cut off ─▶ the others take over ─▶ it comes back
 *   c is killed ─▶ it is started again
 *   a is gone with its machine ─▶ its name leads to another one, where it is started again
 *
 * Control: the cluster keeps one copy of everything, so that what a killed node led dies with it.
 */
import { randomBytes } from "node:crypto";
import path from "node:path";
import { NodeProcess } from "../../../scripts/cluster/node-process.ts";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import { defaultPartitionCount } from "../../../src/ring/partition.ts";
import { HostNetwork } from "../../support/host-network.ts";
import { makeCertificates, type Certificates } from "../../support/make-certificate.ts";
import { smokeCluster } from "../../support/real-cluster.ts";
import { runJudge } from "../../support/run-judge.ts";
import type { HostsJudgement } from "./three-hosts/judgement.ts";
import { none, type Proof, type ProofOptions, type Verdict } from "../proof.ts";
import { TallyGenerator } from "../support/tallies/generator.ts";
import { missing } from "../support/tallies/verdict.ts";
import { targets } from "../targets.ts";

interface Scale {
  readonly entities: number;
  readonly callsPerS: number;
  readonly partitions: number;
  readonly flags: readonly string[];
}

const full: Scale = { ...targets.threeHosts, partitions: defaultPartitionCount, flags: [] };
const smoke: Scale = { entities: 300, callsPerS: 50, ...smokeCluster };

type NodeName = "a" | "b" | "c";
const nodeNames: readonly NodeName[] = ["a", "b", "c"];
const client = "client";
const spare = "spare";
const everybody = "all.test";
const port = "7400";
/** Longer than it takes to notice a silent machine. */
const callTimeoutMs = 60_000;
const controlTimeoutMs = 3_000;

const nameOf = (node: NodeName): string => `${node}.test`;
const addressOf = (name: string): string => `wss://${name}:${port}`;

class Hosts {
  readonly #scale: Scale;
  readonly #replicas: number;
  readonly #network: HostNetwork;
  readonly #certificates: Certificates;
  readonly #secret = randomBytes(32).toString("base64url");
  /** Where each node runs. */
  readonly #where: Record<NodeName, string> = { a: "a", b: "b", c: "c" };
  readonly nodes = new Map<NodeName, NodeProcess>();

  constructor(scale: Scale, replicas: number, network: HostNetwork, certificates: Certificates) {
    this.#scale = scale;
    this.#replicas = replicas;
    this.#network = network;
    this.#certificates = certificates;
  }

  get clientPlace() {
    const authority = path.join(this.#certificates.folder, "ca.crt");
    return this.#network.place(client, { NODE_EXTRA_CA_CERTS: authority });
  }

  async startAll(): Promise<void> {
    await this.#tellNames();
    await Promise.all(nodeNames.map((node) => this.start(node)));
    await this.whole();
  }

  /** Starts a node, on another machine if one is named, to which its name leads from then on. */
  async start(node: NodeName, host = this.#where[node]): Promise<void> {
    if (host !== this.#where[node]) {
      this.#where[node] = host;
      await this.#tellNames();
    }
    const { key, cert } = await this.#certificates.make(node, [`DNS:${nameOf(node)}`]);
    const { partitions, flags } = this.#scale;
    const started = await NodeProcess.start(
      [
        ...["--id", node, "--host", "0.0.0.0", "--port", port, "--advertise", nameOf(node)],
        ...["--join", addressOf(everybody), "--min-nodes", String(nodeNames.length)],
        ...["--tls-key", key, "--tls-cert", cert, "--insecure", "--no-rest"],
        ...["--functions", "test/proof/support/tallies/functions.ts"],
        ...["--partitions", String(partitions), "--replicas", String(this.#replicas)],
      ],
      { ...this.#network.place(host, { LATTICEWORK_SECRET: this.#secret }), flags },
    );
    this.nodes.set(node, started);
  }

  /** Partitions that it led when it was cut off. */
  async cutOff(node: NodeName): Promise<number> {
    const led = await this.#ledBy([node]);
    await this.#network.cut(this.#where[node]);
    return led;
  }

  comeBack(node: NodeName): Promise<void> {
    return this.#network.heal(this.#where[node]);
  }

  /** Partitions that it led when it was killed. */
  async kill(node: NodeName): Promise<number> {
    const led = await this.#ledBy([node]);
    await this.nodes.get(node)?.kill();
    this.nodes.delete(node);
    return led;
  }

  /** The others lead everything. */
  async takenOver(from: NodeName): Promise<void> {
    const others = nodeNames.filter((node) => node !== from);
    await until(`${from} leads nothing any more`, patienceMs, async () => {
      return (await this.#ledBy(others)) === this.#scale.partitions;
    });
  }

  /** Every partition is led once and has all its copies, and every node leads some. */
  async whole(): Promise<void> {
    await until("everything has its copies", patienceMs, async () => {
      const all = await Promise.all([...this.nodes.values()].map((node) => node.status()));
      const led = all.reduce((sum, { primaries }) => sum + primaries.length, 0);
      return (
        led === this.#scale.partitions &&
        all.every(({ primaries }) => primaries.length > 0) &&
        all.every(({ members, underReplicated, degraded }) => {
          const alive = members.filter(({ status }) => status === "alive").length;
          return alive === nodeNames.length && underReplicated.length + degraded.length === 0;
        })
      );
    });
  }

  async #ledBy(nodes: readonly NodeName[]): Promise<number> {
    let led = 0;
    for (const node of nodes) led += (await this.nodes.get(node)?.status())?.primaries.length ?? 0;
    return led;
  }

  #tellNames(): Promise<void> {
    const names: Record<string, readonly string[]> = {
      [everybody]: nodeNames.map((node) => this.#where[node]),
    };
    for (const node of nodeNames) names[nameOf(node)] = [this.#where[node]];
    return this.#network.setNames(names);
  }

  async close(): Promise<void> {
    for (const node of this.nodes.values()) await node.kill();
    await this.#network.remove();
    await this.#certificates.remove();
  }
}

async function run({ control, smoke: isSmoke, say }: ProofOptions): Promise<Verdict> {
  const scale = isSmoke ? smoke : full;
  const certificates = await makeCertificates();
  const network = await HostNetwork.create([...nodeNames, spare, client]);
  const hosts = new Hosts(scale, control ? 1 : 3, network, certificates);
  let load: TallyGenerator | undefined;
  try {
    await hosts.startAll();
    say("three machines form a cluster");
    const addresses = nodeNames.map((node) => addressOf(nameOf(node)));
    const timeoutMs = control ? controlTimeoutMs : callTimeoutMs;
    const { entities, callsPerS } = scale;
    const plan = { entities, callsPerS, timeoutMs, addresses };
    load = await TallyGenerator.start(plan, hosts.clientPlace);
    await load.preload();
    await load.begin();
    say(`a client on a fourth has written ${entities} entities, and goes on`);
    const led = control ? [await hosts.kill("c")] : await disturb(hosts, say);
    if (control) await hosts.start("c");
    await load.stop();
    say("judging in another process");
    const args = [load.record, ...addresses];
    const judgement = await runJudge<HostsJudgement>(
      "failover/three-hosts",
      args,
      hosts.clientPlace,
    );
    return verdictOf(judgement, led, load.record);
  } finally {
    load?.kill();
    await hosts.close();
  }
}

/** @returns how many partitions each disturbed node led */
async function disturb(hosts: Hosts, say: ProofOptions["say"]): Promise<number[]> {
  const cut = await hosts.cutOff("b");
  await hosts.takenOver("b");
  say(`b was cut off, and the others lead what it led (${cut} partitions)`);
  await hosts.comeBack("b");
  await hosts.whole();
  say("it is back, with all copies");
  const killed = await hosts.kill("c");
  await hosts.takenOver("c");
  await hosts.start("c");
  await hosts.whole();
  say(`c was killed (it led ${killed}), started again, and has all copies`);
  const replaced = await hosts.cutOff("a");
  await hosts.kill("a");
  await hosts.start("a", spare);
  await hosts.whole();
  say(`a is gone with its machine (it led ${replaced}), and runs on another one under its name`);
  return [cut, killed, replaced];
}

function verdictOf(judgement: HostsJudgement, led: readonly number[], record: string): Verdict {
  const { calls, failed, answeredBy, lost, tooMany } = judgement;
  return {
    counts: {
      calls,
      "answered by": answeredBy.join(", "),
      "partitions led by who was cut off, killed and replaced": led.join(", "),
    },
    figures: [
      none("acknowledged writes lost", lost),
      none("writes counted twice", tooMany),
      none("failed calls", failed),
    ],
    provedNothing: missing([
      ["a disturbed node led nothing", led.every((count) => count > 0)],
      ["some node answered no call", answeredBy.length === nodeNames.length],
    ]),
    records: [record],
  };
}

export const proof: Proof = {
  control: "one copy of everything",
  run,
};
