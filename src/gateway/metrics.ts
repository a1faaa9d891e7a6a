/**
 * Serves `/metrics` for Prometheus. Each request reads the counters that the node keeps anyway.
 * `prom-client`, which the first request loads, formats them and adds the metrics of the process.
 */
import type * as Prometheus from "prom-client";
import type { FunctionStats } from "../node/stats.ts";
import type { FeatureMetric } from "../runtime/hooks.ts";
import { latencyBoundsMs, type Latency } from "../runtime/metering/latencies.ts";
import type { LatticeNode } from "../node/lattice-node.ts";
import type { NodeFigures } from "../node/status.ts";
import type { HttpAnswer } from "../transport/http.ts";
import { nodesWanted } from "../views/nodes-wanted.ts";
import { demandOf } from "./views/demand.ts";

/** A metric in the JSON form that `prom-client` passes between processes. */
interface Metric {
  readonly name: string;
  readonly type: "counter" | "gauge" | "histogram";
  readonly help: string;
  readonly values: readonly Sample[];
  readonly aggregator: "sum";
}

interface Sample {
  readonly value: number;
  readonly labels: Readonly<Record<string, string | number>>;
  /** The name of a histogram's series, which ends in `_bucket`, `_sum` or `_count`. */
  readonly metricName?: string;
}

/**
 * For each metric name, its help text and a function that reads its value. Names that end in
 * `_total` are counters.
 */
type Metrics<T> = Readonly<Record<string, readonly [help: string, value: (of: T) => number]>>;

const ofNode: Metrics<NodeFigures> = {
  ready: ["1 if the node serves", ({ ready }) => Number(ready)],
  clients: ["connected clients", ({ clients }) => clients],
  watches: ["watches served", ({ watches }) => watches],
  calls_in_flight: ["calls that wait or run", ({ callsInFlight }) => callsInFlight],
  entities: ["keys held", ({ entities }) => entities],
  awake_keys: ["keys held as objects", ({ keys }) => keys.awake.count],
  packed_keys: ["idle keys encoded in memory", ({ keys }) => keys.packed.count],
  cold_keys: ["idle keys that are only on disk", ({ keys }) => keys.cold.count],
  key_memory_bytes: ["estimated memory of all keys", ({ keys }) => keys.memoryBytes],
  cold_bytes: ["encoded size of the cold keys", ({ keys }) => keys.cold.bytes],
  cold_reads_total: ["reads of cold keys", ({ coldReads }) => coldReads?.count ?? 0],
  cold_read_seconds_total: [
    "time that reads of cold keys kept the node waiting",
    ({ coldReads }) => (coldReads?.totalMs ?? 0) / 1_000,
  ],
  disk_bytes: ["size of the log in the data folder", ({ disk }) => disk?.bytes ?? 0],
  partitions_led: ["partitions led", ({ primaries }) => primaries.length],
  partitions_held: ["partitions held", ({ copies }) => copies],
  partitions_under_replicated: [
    "partitions led that lack a copy",
    ({ underReplicated }) => underReplicated.length,
  ],
  partitions_degraded: ["partitions served without a majority", ({ degraded }) => degraded.length],
  replication_lag_commits: [
    "changes that too few copies are known to hold yet",
    ({ unconfirmedCommits }) => unconfirmedCommits,
  ],
  forked_commits: [
    "changes made without a majority and not merged yet",
    ({ forkedCommits }) => forkedCommits,
  ],
  outbox_depth: ["calls of ctx.send without an answer", ({ outboxDepth }) => outboxDepth],
  memory_share: ["share of its memory that the node uses", ({ memory }) => memory],
  full: ["1 while the node is short of memory and takes no new keys", ({ full }) => Number(full)],
  disk_failing: [
    "1 while the node cannot write to its data folder, or its disk hangs",
    ({ disk }) => Number(disk?.problem !== undefined),
  ],
  bucket_failing: [
    "1 while the bucket is too far behind, saving is blocked, or not all nodes have the same bucket",
    ({ bucket }) => Number(bucket?.problem !== undefined),
  ],
  held: [
    "1 while the cluster is paused, so that its timers, tasks and sends wait",
    ({ heldAt }) => Number(heldAt !== undefined),
  ],
  calls_retried_total: ["calls that came again", ({ counters }) => counters.retried],
  calls_forwarded_total: ["calls passed on to other nodes", ({ counters }) => counters.forwarded],
  calls_aborted_total: [
    "calls that gave way to an older chain of calls",
    ({ counters }) => counters.aborted,
  ],
  degraded_replies_total: [
    "calls answered without a majority",
    ({ counters }) => counters.degradedReplies,
  ],
  merge_conflicts_total: [
    "acknowledged writes that a merge after a split has overridden",
    ({ counters }) => counters.mergeConflicts ?? 0,
  ],
  takeovers_total: ["partitions taken over", ({ counters }) => counters.takeovers],
  defects_total: ["faults of Latticework: please report", ({ counters }) => counters.defects],
};

const ofFunction: Metrics<FunctionStats> = {
  calls_total: ["calls that ended", ({ calls }) => calls],
  call_errors_total: ["calls that ended with an error", ({ failures }) => failures],
  call_cpu_seconds_total: ["time that calls kept the node busy", ({ cpuMs }) => cpuMs / 1_000],
  call_input_bytes_total: ["encoded bytes of inputs", ({ bytesIn }) => bytesIn],
  call_result_bytes_total: ["encoded bytes of results", ({ bytesOut }) => bytesOut],
  state_bytes: ["estimated bytes of state served", ({ stateBytes }) => stateBytes],
  keys: ["keys told apart", ({ keys }) => keys],
};

const prefix = "latticework_";

export class MetricsPage {
  #library: Promise<typeof Prometheus> | undefined;
  /** The default metrics of `prom-client`, such as the process's CPU time and memory. */
  #process: Prometheus.Registry | undefined;

  async answer(node: LatticeNode): Promise<HttpAnswer> {
    this.#library ??= import("prom-client");
    const library = await this.#library;
    if (this.#process === undefined) {
      this.#process = new library.Registry();
      library.collectDefaultMetrics({ register: this.#process });
    }
    const ofProcess = (await this.#process.getMetricsAsJSON()).map(standardized);
    const registry = library.AggregatorRegistry.aggregate([ofProcess, await metricsOf(node)]);
    return {
      status: 200,
      headers: { "content-type": registry.contentType },
      body: await registry.metrics(),
    };
  }
}

/**
 * Adjusts a default metric of `prom-client` in two ways. It sets the aggregator to `first`, because
 * aggregation would otherwise omit the process's start time, which cannot be summed. It also
 * declares gauges that end in `_total` as untyped: Prometheus reserves that suffix for counters,
 * but renaming them would break dashboards.
 */
function standardized(given: Prometheus.MetricObject): object {
  const isMisnamed = String(given.type) === "gauge" && given.name.endsWith("_total");
  return { ...given, type: isMisnamed ? "untyped" : given.type, aggregator: "first" };
}

async function metricsOf(node: LatticeNode): Promise<readonly Metric[]> {
  const { replicas, minNodes } = node.parts.settings;
  const wanted = nodesWanted(await demandOf(node), Math.max(replicas, minNodes));
  const status = node.figures();
  const { functions } = node.stats();
  const members = new Map<string, number>();
  for (const { status: is } of status.members) members.set(is, (members.get(is) ?? 0) + 1);
  return [
    ...Object.entries(ofNode).map(([name, [help, value]]) =>
      metric(name, help, [{ value: value(status), labels: {} }]),
    ),
    metric("nodes_wanted", "nodes that the cluster's load calls for", [
      { value: wanted, labels: {} },
    ]),
    metric(
      "members",
      "nodes of the cluster as this one sees them",
      [...members].map(([is, value]) => ({ value, labels: { status: is } })),
    ),
    ...Object.entries(ofFunction).map(([name, [help, value]]) =>
      sampled({ name, help, value: new Map(functions.map((each) => [each.name, value(each)])) }),
    ),
    ...node.parts.hooks.metrics.flatMap((metrics) => metrics()).map(sampled),
    durations(node.latencies()),
  ];
}

function sampled({ name, help, value }: FeatureMetric): Metric {
  if (typeof value === "number") return metric(name, help, [{ value, labels: {} }]);
  const samples = [...value].map(([key, each]) => ({ value: each, labels: { function: key } }));
  return metric(name, help, samples);
}

function metric(name: string, help: string, values: readonly Sample[]): Metric {
  const type = name.endsWith("_total") ? "counter" : "gauge";
  return { name: `${prefix}${name}`, type, help, values, aggregator: "sum" };
}

/**
 * Builds the histogram of call durations. Prometheus expects each bucket to include the lower ones.
 */
function durations(latencies: ReadonlyMap<string, Latency>): Metric {
  const name = `${prefix}call_duration_seconds`;
  const values = [...latencies].flatMap(([functionName, { counts, sumMs }]): Sample[] => {
    let count = 0;
    const labels = { function: functionName };
    const buckets = counts.map((more, place) => {
      count += more;
      const bound = latencyBoundsMs[place];
      const le = bound === undefined ? "+Inf" : bound / 1_000;
      return { metricName: `${name}_bucket`, value: count, labels: { le, ...labels } };
    });
    return [
      ...buckets,
      { metricName: `${name}_sum`, value: sumMs / 1_000, labels },
      { metricName: `${name}_count`, value: count, labels },
    ];
  });
  const help = "time from the arrival of a call to its answer, since the first request for metrics";
  return { name, type: "histogram", help, values, aggregator: "sum" };
}
