/**
 * `npm run node`: one node as a process of its own. Ctrl-C leaves in order, a second one at once.
 * A parent that started it with an IPC channel may ask for its status, as `scripts/cluster` does.
 */
import { existsSync } from "node:fs";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { LatticeError, type Functions } from "latticework";
import { abortOnSignals } from "../src/cli/start/abort-on-signals.ts";
import { nodeOptionsOf } from "../src/cli/start/node-flags.ts";
import { outliveHandlers } from "../src/cli/start/outlive-handlers.ts";
import { UsageError } from "../src/cli/usage-error.ts";
import type { LatticeNode } from "../src/node/lattice-node.ts";
import { heldRemark } from "../src/views/bucket-views.ts";
import { copyReport, encodedBytes, partitionReports } from "./cluster/reports/copy-report.ts";
import { KeptEvents } from "./cluster/reports/kept-events.ts";
import { launchInspectable } from "./cluster/launch-inspectable.ts";
import { LoadMeter } from "./cluster/reports/load-report.ts";
import type { RecordedFolderOptions } from "./cluster/faults/recorded-folder.ts";
import { stepWallClock } from "./cluster/faults/stepped-clock.ts";
import { memberReports } from "./cluster/reports/member-report.ts";
import type { NodeAnswers, NodeReport, NodeRequest } from "./cluster/node-messages.ts";
import { nodeVersionProblem } from "./launch/node-version.mjs";

const usage = `Usage: npm run node -- [options]

  --port N          port to listen on; 0 picks a free one (default 7400)
  --host ADDRESS    address to listen on (default 127.0.0.1); others than loopback need
                    LATTICEWORK_SECRET or LATTICEWORK_SECRET_FILE, the same on all nodes
  --tls-cert FILE   certificate for clients of other machines, in PEM
  --tls-key FILE    its key
  --insecure        serve other machines without secret and auth
  --join ADDRESS    a node to join through, ws://host:port; may be given again
  --functions FILE  module that exports \`functions\` (default examples/cart/functions.ts)
  --id NAME         node id (default host:port)
  --cluster NAME    cluster name (default "default")
  --min-nodes N     be ready only when so many nodes are alive (default 1)
  --zone NAME       where this node is; replicas are spread over zones
  --weight W        share of the load, 0.1 to 10 (default 1)
  --advertise ADDR  where others reach this node, ws://host:port (default as bound)
  --dial FROM=TO    connect to TO where FROM is dialled, as through a proxy; may be given again
  --replicas N      copies of every partition, the same on all nodes (default 3)
  --data-dir FOLDER where it writes down what it holds (default nowhere)
  --durable         refuse calls unless a majority of the owners has a data folder
  --cold-keys       with --data-dir: let idle keys leave memory
  --accept-deploys  run what \`latticework deploy\` sends
  --bucket URL      save the cluster there, and start from it: s3://bucket/prefix or file:///path
  --bucket-every T  how often to save, such as 30s (default 10s)
  --bucket-keep T   how long to keep earlier instants (default 7d)
  --from URL        start as a paused copy of the cluster in that bucket
  --at TIME         with --from: as it was then, such as 2026-12-28T10:15Z
  --partitions N    of the key space: a power of two, the same on all nodes (default 256)
  --cuttable FOLDER write down there what of the data folder a power cut would leave: for proofs
  --late-sync MS    say that it is there so much before it is: for their controls
  --no-rest         take partitions at once, however often it was killed lately: for proofs that kill
  --expose-errors   tell callers what a handler threw; else only the log has it
  --log LEVEL       debug, info, warn, error or silent (default warn)
  --help            this text

Next: npm run node -- --port 7401 --join ws://127.0.0.1:7400
`;

const flags = {
  port: { type: "string", default: "7400" },
  host: { type: "string", default: "127.0.0.1" },
  join: { type: "string", multiple: true, default: [] as string[] },
  functions: { type: "string", default: "examples/cart/functions.ts" },
  id: { type: "string" },
  cluster: { type: "string" },
  "min-nodes": { type: "string" },
  zone: { type: "string" },
  weight: { type: "string" },
  replicas: { type: "string" },
  "data-dir": { type: "string" },
  durable: { type: "boolean", default: false },
  "cold-keys": { type: "boolean", default: false },
  "accept-deploys": { type: "boolean", default: false },
  bucket: { type: "string" },
  "bucket-every": { type: "string" },
  "bucket-keep": { type: "string" },
  from: { type: "string" },
  at: { type: "string" },
  cuttable: { type: "string" },
  "late-sync": { type: "string" },
  partitions: { type: "string" },
  advertise: { type: "string" },
  dial: { type: "string", multiple: true, default: [] as string[] },
  "no-rest": { type: "boolean", default: false },
  "tls-cert": { type: "string" },
  "tls-key": { type: "string" },
  insecure: { type: "boolean", default: false },
  "expose-errors": { type: "boolean", default: false },
  log: { type: "string", default: "warn" },
  help: { type: "boolean", default: false },
} as const;

const exitUsage = 2;

async function main(): Promise<void> {
  const problem = nodeVersionProblem(process.versions.node);
  if (problem !== undefined) fail(problem, 1);
  const values = readArguments();
  if (values.help) {
    process.stdout.write(usage);
    return;
  }
  outliveHandlers();
  const functions = await loadFunctions(values.functions);
  const options = nodeOptionsOf(
    { functions },
    {
      ...values,
      minNodes: values["min-nodes"],
      dataDir: values["data-dir"],
      coldKeys: values["cold-keys"],
      acceptDeploys: values["accept-deploys"],
      bucketEvery: values["bucket-every"],
      bucketKeep: values["bucket-keep"],
      tlsCert: values["tls-cert"],
      tlsKey: values["tls-key"],
      exposeErrors: values["expose-errors"],
    },
  );
  const acks = values.durable ? "durable" : undefined;
  const load = new LoadMeter();
  if (process.connected) await load.start();
  let isSaving = values.bucket !== undefined;
  const node = await launchInspectable(
    { ...options, acks, signal: abortOnSignals(() => isSaving) },
    {
      ways: waysOf(values.dial),
      damping: !values["no-rest"],
      powerRecord: powerRecordOf(values.cuttable, values["late-sync"]),
      ...(values.partitions === undefined ? {} : { partitionCount: Number(values.partitions) }),
    },
  );
  void node.stopped.then(() => (isSaving = false));
  announce(node);
  answerParent(node, functions, load);
  await node.stopped;
  if (node.failure !== undefined) throw node.failure;
  if (process.connected) process.disconnect!();
}

function readArguments() {
  try {
    return parseArgs({ options: flags, allowPositionals: false }).values;
  } catch (error) {
    return fail(`✖ ${(error as Error).message}\n\n${usage}`, exitUsage);
  }
}

async function loadFunctions(file: string): Promise<Functions> {
  const full = path.resolve(file);
  if (!existsSync(full)) fail(`✖ --functions: there is no file ${full}`, exitUsage);
  const module = (await import(pathToFileURL(full).href).catch((error: unknown) => {
    const why = error instanceof Error ? (error.stack ?? error.message) : String(error);
    return fail(`✖ --functions: ${file} cannot be loaded: ${why}`, exitUsage);
  })) as { readonly functions?: unknown };
  if (module.functions === undefined)
    fail(`✖ --functions: ${file} has no export named functions`, exitUsage);
  return module.functions as Functions;
}

/** `ws://…=ws://…`, each from the address dialled to the one connected to. */
function waysOf(pairs: readonly string[]): Map<string, string> {
  const ways = new Map<string, string>();
  for (const pair of pairs) {
    const [from, to] = pair.split("=");
    if (!from || !to) fail(`✖ --dial ${pair}: write FROM=TO, both as ws://host:port`, exitUsage);
    ways.set(from, to);
  }
  return ways;
}

function powerRecordOf(
  record: string | undefined,
  lateMs: string | undefined,
): RecordedFolderOptions | undefined {
  if (record === undefined) return undefined;
  return { record, lateMs: lateMs === undefined ? undefined : Number(lateMs) };
}

function announce(node: LatticeNode): void {
  const { members, cluster, address, bucket, heldAt } = node.status();
  const alive = members.filter((member) => member.status === "alive").length;
  console.log(
    `● latticework  cluster "${cluster}"  ${address}  nodes alive: ${alive}\n` +
      (bucket === undefined ? "" : `  bucket ${bucket.url}\n`) +
      (heldAt === undefined
        ? ""
        : `  PAUSED: ${heldRemark(heldAt).what} until latticework resume\n`) +
      `  Ctrl-C leaves\n` +
      `  Next: npm run node -- --port 0 --join ${address}`,
  );
}

/** A parent process asks by IPC what anybody else would ask an operator's endpoint. */
function answerParent(node: LatticeNode, functions: Functions, load: LoadMeter): void {
  const report = (message: NodeReport): void => void process.send?.(message);
  const events = new KeptEvents(node);
  let isOver = false;
  void node.stopped.then(() => (isOver = true));
  const answer = (request: NodeRequest): NodeAnswers[NodeRequest["type"]] => {
    switch (request.type) {
      case "status":
        return node.status();
      case "members":
        return memberReports(node);
      case "partitions":
        return partitionReports(node);
      case "copies":
        return request.of.map((wanted) => copyReport(node, functions[wanted.functionName], wanted));
      case "encoded-bytes":
        return encodedBytes(node, request.of);
      case "step-clock":
        stepWallClock(request.byMs);
        return undefined;
      case "load":
        return load.take();
      case "events":
        return events.take(request.of);
    }
  };
  process.on("message", (request: NodeRequest) => {
    report({ type: "answer", request: request.request, answer: answer(request) });
  });
  // Nobody is left who could end it.
  process.once("disconnect", () => {
    if (!isOver) process.exit(1);
  });
  const { id, address } = node.identity;
  report({ type: "ready", id, address });
}

function fail(message: string, code: number): never {
  console.error(message);
  process.exit(code);
}

main().catch((error: unknown) => {
  if (error instanceof UsageError) fail(`✖ ${error.message}`, exitUsage);
  if (error instanceof LatticeError) fail(`✖ ${error.code}  ${error.message}`, 1);
  console.error(error);
  process.exit(1);
});
