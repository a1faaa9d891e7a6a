/**
 * The walls of `src/`, as data: who may import whom, and who alone may touch which part of the
 * world. Oxlint (`oxlint.config.js`) and dependency-cruiser (`layers.cjs`) are both generated from
 * this one table, so that they cannot disagree; `src/README.md` says it in prose.
 *
 * An entry of `imports` is
 *   `layer`             everything in the layer,
 *   `layer/path`        that file (`.ts`) or folder of the layer and nothing else of it,
 *   `layer (import())`  the layer, but only by dynamic import (or by `import type`, which leaves no
 *                      trace in the output),
 *   `!layer/path`       an exception to the above.
 * A folder that has its own row (`platform/node`) may do what its layer may, and what its row adds;
 * nobody may import such a folder by naming its layer unless his row says `layer/folder` too.
 *
 * `globals` and `properties` lift bans on names; `builtins` names the modules of Node.js that a
 * layer may import (`*` is all but the `guardedBuiltins`); `libraries` are those it alone may use.
 */
const pure = { pure: true };

const belowRuntime = [
  "model",
  "platform",
  "platform/node",
  "codec",
  "definition",
  "old-formats",
  "wire",
  "ring",
  "state",
  "transport",
  "transport/node",
  "membership",
  "replication",
  "commitment",
  "routing",
  "storage",
];

const allFeatures = [
  "features",
  ...["bucket", "bucket/stores", "lost-partitions"].map((name) => `features/${name}`),
  ...["compute", "deploy", "quarantine", "usage"].map((name) => `features/${name}`),
];
const allBelowNode = [...belowRuntime, "runtime", ...allFeatures, "views"];

const timeAndChance = [
  "Date",
  "performance",
  "setTimeout",
  "clearTimeout",
  "setInterval",
  "clearInterval",
  "setImmediate",
  "clearImmediate",
  "queueMicrotask",
  "MessageChannel",
  "crypto",
  "globalThis",
];

exports.layers = {
  model: { imports: [], ...pure },
  platform: { imports: ["model"], globals: timeAndChance, libraries: ["@exodus/bytes", "nanoid"] },
  "platform/node": {
    imports: [],
    globals: ["process", "Buffer"],
    // `net` for a socket in a folder, which is no port.
    builtins: ["*", "timers", "timers/promises", "perf_hooks", "crypto", "process", "net"],
    libraries: ["@opentelemetry/api", "pino"],
  },
  "platform/browser": { imports: [] },
  "platform/virtual": { imports: ["platform/node"] },
  codec: { imports: ["model"], ...pure },
  definition: { imports: ["model", "codec/same-value"], ...pure },
  "old-formats": { imports: [], ...pure },
  wire: { imports: ["model", "codec"], ...pure },
  ring: { imports: ["model", "codec"], ...pure },
  "ring/candidates": { imports: [], libraries: ["hashring", "@noble/hashes"], ...pure },
  state: { imports: ["model", "codec", "definition"], libraries: ["yjs"], ...pure },
  /** Croner takes its times as dates. The clock is never read. */
  "state/envelope/calendar": { imports: [], globals: ["Date"], libraries: ["croner"], ...pure },
  transport: { imports: ["model", "platform", "wire"] },
  "transport/browser": { imports: [], globals: ["WebSocket"] },
  "transport/node": {
    imports: ["platform/node"],
    globals: ["Buffer"],
    builtins: ["*", "http", "https", "http2", "net", "tls", "dgram"],
    libraries: ["ws"],
  },
  membership: { imports: ["model", "wire", "codec/utf8"], ...pure },
  replication: { imports: ["model", "wire", "ring", "state"], ...pure },
  commitment: {
    imports: ["model", "platform/transient-map", "wire", "state", "replication/effect"],
    ...pure,
  },
  routing: { imports: ["model", "wire", "ring/partition"], ...pure },
  storage: {
    imports: ["model", "platform", "codec"],
    globals: ["Buffer"],
    builtins: ["*"],
  },
  loader: {
    imports: ["platform/node/require-from"],
    globals: ["process", "globalThis", "Buffer"],
    builtins: ["*"],
    libraries: ["es-module-lexer", "esbuild", "get-tsconfig"],
  },
  runtime: { imports: [...belowRuntime, "platform/node/sha256", "platform/node/rejections"] },
  /** Of the runtime only what `Runtime` and `Hooks` lead to; of each other, what `featureUses` says. */
  features: {
    imports: [
      ...["model", "platform", "codec", "definition", "wire", "state", "commitment"],
      ...["membership/member", "replication/replica", "ring/partition"],
      ...["runtime/feature", "runtime/hooks", "runtime/operations", "runtime/scheduler"],
      ...["runtime/turns", "runtime/context", "runtime/registry", "runtime/calls"],
      ...["runtime/outbox/outbox-caller", "runtime/outbox/redelivery"],
      ...["runtime/clients/access", "runtime/clients/connected-client"],
      "runtime/clients/state-access",
      ...["runtime/outbox/failed-room", "runtime/partitions/memory-pressure-monitor"],
      ...["runtime/diagnostics/log-throttle", "runtime/diagnostics/advice"],
      "runtime/diagnostics/warn-once",
      "state/envelope/calendar",
      "platform/node/rejections",
      "features/tasks/step-names",
      // Functions search with the client's code, which needs no connection.
      "client/searcher",
    ],
    globals: ["Buffer"],
  },
  "features/bucket": {
    imports: [
      ...["features/bucket/stores", "runtime/keeper", "runtime/links/handshake"],
      ...["runtime/cluster/generation", "runtime/cluster/living"],
      "old-formats",
      ...["replication/copy/recent-commits", "replication/keys/slot"],
      "membership/clock/cluster-clock",
    ],
    // `crypto` only for hashes.
    builtins: ["*", "crypto"],
  },
  /** They reach S3 and the file system, and read the `AWS_` variables. */
  "features/bucket/stores": {
    imports: ["platform/node"],
    globals: ["fetch", "process"],
    builtins: ["*", "crypto"],
    libraries: ["aws4fetch"],
  },
  "features/lost-partitions": {
    imports: ["features/bucket", "runtime/keeper", "views"],
  },
  "features/compute": {
    imports: ["platform/node", "loader"],
    builtins: ["*"],
    libraries: ["piscina"],
  },
  "features/deploy": { imports: ["platform/node"], builtins: ["*"] },
  "features/tasks/step-names": { imports: [], builtins: ["*"] },
  "features/usage": { imports: ["platform/node"], builtins: ["*"] },
  /** The watchdog's thread opens its own connections. */
  "features/quarantine": {
    imports: ["platform/node", "transport", "transport/node"],
    builtins: ["*"],
  },
  "features/events/cursor": { imports: ["platform/node/siv"] },
  "features/search/cursor-keys": { imports: ["platform/node"] },
  "features/search/query": { imports: [], ...pure },
  "features/watch/subscriptions": { imports: [], ...pure },
  views: { imports: [], ...pure },
  node: {
    imports: [...allBelowNode, "features/search/cursor-keys/key-store", "client/searcher"],
    globals: ["Buffer"],
    builtins: ["*"],
  },
  client: {
    imports: [
      "model",
      "platform",
      "platform/browser",
      "codec",
      "definition",
      "wire",
      "ring/partition",
      "transport",
      "transport/browser",
      "routing",
      "client/documents (import())",
      "client/offline (import())",
    ],
  },
  "client/documents": {
    imports: ["state/documents", "state/yjs"],
    libraries: ["yjs", "y-protocols"],
  },
  /** It must load wherever there is `fetch`, so it does without a platform. */
  "client/http": {
    imports: [],
    globals: ["fetch", ...timeAndChance],
    libraries: ["@noble/hashes"],
  },
  "client/offline": { imports: ["client/documents"], globals: ["globalThis"], libraries: ["idb"] },
  stores: {
    imports: ["model", "platform", "definition", "client"],
    globals: ["setTimeout", "clearTimeout", "queueMicrotask"],
  },
  react: { imports: ["model", "client", "stores"], libraries: ["react"] },
  gateway: {
    imports: [
      "old-formats",
      "model",
      "platform",
      "platform/node",
      "codec",
      "definition",
      "wire",
      "state",
      "transport",
      "transport/node",
      "runtime",
      "features",
      "features/bucket",
      "features/bucket/stores",
      "features/deploy",
      "features/lost-partitions",
      "features/quarantine",
      "features/search/query/left-out",
      "features/usage",
      "views",
      "node",
      "client/documents/document-link",
      "client/call-preparation",
    ],
    globals: ["Buffer"],
    builtins: ["*"],
    libraries: ["prom-client", "jose"],
  },
  /** Ordinary functions, which meet the world as users' code does. */
  connectors: {
    imports: ["model", "platform", "codec", "definition"],
    globals: ["Buffer", "fetch", "Date", "performance", "setTimeout", "clearTimeout"],
    builtins: ["*", "crypto"],
    libraries: ["@nats-io/jetstream", "@nats-io/transport-node", "@redis/client"],
  },
  /** Ordinary functions and their client, which know the package only by its public name. */
  "better-auth": {
    imports: ["entry/main"],
    globals: ["Date", "setTimeout", "clearTimeout", "crypto", "console"],
    properties: ["Math.random"],
    libraries: ["@better-auth/core", "@noble/hashes", "better-auth"],
  },
  testing: {
    imports: [
      ...allBelowNode,
      "platform/virtual",
      "node",
      "client",
      "client/documents",
      "gateway (import())",
    ],
    builtins: ["*"],
  },
  /** A program around the public package, whose entries it imports by their public names. */
  cli: {
    imports: [
      "old-formats",
      "model",
      "platform",
      "platform/node/exit-guard",
      "platform/node/cluster-secret",
      "platform/node/collector",
      "platform/node/file-modes",
      "platform/node/heap-limit",
      "platform/node/node-folder",
      "platform/node/require-from",
      "platform/node/text-file",
      "loader",
      "codec",
      "definition",
      "views",
      "entry/main",
      "entry/node",
      "entry/client",
      "entry/connectors",
      "entry/http",
      "entry/testing",
    ],
    globals: ["process", "Buffer", "fetch", ...timeAndChance],
    // `net` only to pick free ports for the nodes of `dev`.
    builtins: ["*", "crypto", "net", "timers/promises"],
    libraries: ["@exodus/bytes", "commander", "csv-parse", "dotenv", "esbuild"],
  },
  /** Runs in browsers, and knows a node only by HTTP. */
  console: {
    imports: ["views"],
    globals: ["fetch", "Date", "performance", "setTimeout"],
    libraries: ["preact", "uplot"],
  },
  entry: {
    imports: [
      ...allBelowNode,
      "platform/browser",
      "platform/virtual",
      "transport/browser",
      "node",
      "client",
      "client/documents",
      "client/http",
      "client/offline",
      "stores",
      "react",
      "gateway",
      "connectors",
      "better-auth",
      "testing",
    ],
    builtins: ["*"],
  },
  "entry/cli": { imports: ["cli"], globals: ["process"] },
};

/**
 * The floors of the largest layers, lowest first. A file may run the code of its own floor and of those below.
 * It stands on the floor of its longest entry, where "" is whatever has no other.
 */
exports.floors = {
  state: [
    [
      ...["crdt", "tables", "operation", "operation-list"],
      ...["encoding/damage", "encoding/digest", "encoding/halves", "encoding/scalar-bytes"],
    ],
    ["", "envelope", "documents", "encoding", "forks"],
    ["drafts"],
    ["draft", "plain", "undeclared-fields"],
  ],
  runtime: [
    ["scheduler", "diagnostics", "registry", "metering", "operations", "hook-chain"],
    ["partitions"],
    ["links", "disk"],
    ["cluster"],
    ["turns", "outbox/outbox-caller", "outbox/redelivery", "outbox/failed-room"],
    ["calls", "context"],
    ["outbox", "clients"],
    [""],
  ],
};

/** The features that a feature may import; those without a row import none. Keep it free of cycles. */
exports.featureUses = {
  backup: ["timers", "events", "deploy", "migration", "search", "tasks", "unique"],
  broadcast: ["documents", "watch", "transactions"],
  bucket: ["backup", "deploy"],
  connectors: ["events"],
  deploy: ["migration", "search"],
  documents: ["migration", "watch"],
  events: ["migration"],
  expiry: ["timers", "migration"],
  "failed-sends": ["events"],
  jobs: ["migration"],
  "lost-partitions": ["backup", "bucket", "deploy", "events", "unique"],
  rows: ["search"],
  search: ["watch", "migration", "transactions"],
  tasks: ["timers", "events", "expiry", "search"],
  transactions: ["events"],
  watch: ["migration", "transactions"],
};

/** Names that stand for time, chance, the process or the network, and what to use instead. */
exports.bannedGlobals = {
  Date: "Take the time as an argument, or ask `Clock`.",
  performance: "Ask `Clock`.",
  setTimeout: "Ask `Timers`.",
  clearTimeout: "Ask `Timers`.",
  setInterval: "Ask `Timers`.",
  clearInterval: "Ask `Timers`.",
  setImmediate: "Ask `Timers.afterPoll`.",
  clearImmediate: "Ask `Timers`.",
  queueMicrotask: "Ask `Timers.defer`.",
  MessageChannel: "Ask `Timers.defer`.",
  crypto: "Ask `Random` or `Ids`.",
  process: "Only `platform/node` knows the process.",
  Buffer: "Use Uint8Array: this layer also runs in browsers.",
  fetch: "Only `transport` reaches other machines.",
  WebSocket: "Only `transport/browser` opens the global WebSocket.",
  EventSource: "Only `transport` reaches other machines.",
  XMLHttpRequest: "Only `transport` reaches other machines.",
  globalThis: "Name what you need; the world outside is in `platform`.",
};

/** In pure layers besides: they decide now and return effects. */
exports.bannedInPureLayers = { Promise: "Pure layers return effects and never wait." };

/** Modules of Node.js that `builtins: ["*"]` does not include, and what to use instead. */
exports.guardedBuiltins = {
  timers: "Ask `Timers`.",
  "timers/promises": "Ask `Timers`.",
  perf_hooks: "Ask `Clock` or `LoopDelay`.",
  crypto: "Ask `Random` or `Ids`.",
  process: "Only `platform/node` knows the process.",
  http: "Only `transport/node` owns ports.",
  https: "Only `transport/node` owns ports.",
  http2: "Only `transport/node` owns ports.",
  net: "Only `transport/node` owns ports.",
  tls: "Only `transport/node` owns ports.",
  dgram: "Only `transport/node` owns ports.",
};

/** Where `Math.random`, `AbortSignal.timeout` and their like may be called. */
exports.bannedProperties = [
  { object: "Math", property: "random", message: "Ask `Random`." },
  { object: "AbortSignal", property: "timeout", message: "Ask `Timers`." },
  { object: "Atomics", property: "wait", message: "Nothing blocks the event loop." },
  { object: "Atomics", property: "waitAsync", message: "Ask `Timers`." },
];
