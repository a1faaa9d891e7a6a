/** All subcommands, in the order that `latticework help` lists them. */
import type { Verb, VerbOption } from "./verb.ts";

const anyNode: VerbOption = {
  flags: "--node <address>",
  says: "node to connect to; repeatable",
  default: "ws://127.0.0.1:7400",
  isList: true,
  isSetting: true,
};
const cluster: VerbOption = {
  flags: "--cluster <name>",
  says: "nodes with the same name form one cluster",
  default: "default",
};
const join: VerbOption = {
  flags: "--join <address>",
  says: "node to join through, as ws://host:port; repeatable",
  isList: true,
};
const logLevel: VerbOption = {
  flags: "--log <level>",
  says: "debug, info, warn, error or silent",
  default: "warn",
};

/** Marks options as settings, which environment variables can also provide. */
function settings(options: readonly VerbOption[]): readonly VerbOption[] {
  return options.map((option) => ({ ...option, isSetting: true }));
}

const keyPrefix: VerbOption = { flags: "--prefix <text>", says: "only keys that start with this" };
const partialSearch: VerbOption = {
  flags: "--partial",
  says: "leave out what cannot be searched, instead of failing",
};
const countOnly: VerbOption = { flags: "--dry-run", says: "count the keys, and change nothing" };
const keyRate: VerbOption = { flags: "--rate <keys>", says: "maximum number of keys per second" };
const conditionsHelp = `CONDITIONS is a JSON object with a value or a range for each name, such as '{"customer":"ann","amount":{"gte":100}}'. A condition can also be {"in":["ann","bob"]}, {"notIn":["ann","bob"]}, {"ne":"ann"}, {"contains":"shop"} for a part of a text in any case, {"all":["a","b"]} for an array, or {"words":"red sho"} for indexed words.`;
const queryInput = { flags: "--input <json>", says: "input for the query" };

export const verbs: readonly Verb[] = [
  {
    usage: "init <folder>",
    group: "Get started",
    summary: "Create a project with a sample function and a client",
    options: [
      { flags: "--template <name>", says: "react (an issue tracker) or next (a ticket shop)" },
      { flags: "--no-install", says: "write the files, but do not install dependencies" },
    ],
    examples: [
      ["init hello", "then: cd hello"],
      ["init tracker --template react", "a web application"],
      ["init tickets --template next", "a Next.js application"],
    ],
    load: () => import("./init/init.ts"),
  },
  {
    usage: "dev <file>",
    group: "Get started",
    summary: "Run your functions on several nodes and reload them when you save",
    details:
      "FILE is a TypeScript or JavaScript module that exports `functions`, or each function by name. When you save FILE, a file it imports, .env or .env.local, the functions reload and keep their state. A node that crashes is restarted. Ctrl-C stops all nodes.",
    options: settings([
      { flags: "--nodes <count>", says: "number of nodes", default: "3" },
      {
        flags: "--port <port>",
        says: "port of the first node; the others use the next ports",
        default: "7400",
      },
      {
        flags: "--routes-port <port>",
        says: "second port of the first node, only for your routes; the others use the next ports",
      },
      join,
      cluster,
      {
        flags: "--data-dir <folder>",
        says: "persist state in this folder between runs (default: memory only)",
      },
      logLevel,
    ]),
    examples: [
      ["dev functions.ts", "three nodes on ports 7400 to 7402"],
      ["dev functions.ts --data-dir data", "keep state after Ctrl-C"],
      ["dev functions.ts --nodes 1 --port 7403 --join ws://127.0.0.1:7400", "add a node"],
    ],
    load: () => import("./dev/dev.ts"),
  },
  {
    usage: "dev-node <file>",
    group: "Get started",
    summary: "One node of dev",
    isHidden: true,
    options: [
      { flags: "--port <port>", says: "port" },
      { flags: "--routes-port <port>", says: "port of the routes" },
      { flags: "--data-dir <folder>", says: "data folder of this node" },
      join,
      cluster,
      logLevel,
    ],
    examples: [],
    load: () => import("./dev/dev-node.ts"),
  },
  {
    usage: "call <function/key> <operation> [input]",
    group: "Use",
    summary: "Call a handler or query",
    details: "INPUT is parsed as JSON. Anything that is not JSON is passed as a string.",
    options: [
      anyNode,
      {
        flags: "--timeout <time>",
        says: "timeout for the call: milliseconds, or a time such as 3s",
      },
    ],
    examples: [
      ["call cart/alice add tea", "pass a string"],
      [`call cart/alice add '{"sku":"tea","quantity":2}'`, "pass an object"],
      ["call cart/alice items --json", "print JSON for a script"],
    ],
    load: () => import("./verbs/call.ts"),
  },
  {
    usage: "watch <function/key> [query] [input]",
    group: "Use",
    summary: "Print a key's state or a query result each time it changes",
    options: [anyNode],
    examples: [
      ["watch cart/alice", "the whole state, until Ctrl-C"],
      ["watch cart/alice items", "the result of a query"],
    ],
    load: () => import("./verbs/watch.ts"),
  },
  {
    usage: "functions",
    group: "Use",
    summary: "List the functions with their handlers and queries",
    options: [anyNode],
    examples: [["functions", "names, handlers and queries"]],
    load: () => import("./operate/functions.ts"),
  },
  {
    usage: "keys <function> [prefix]",
    group: "Use",
    summary: "List a function's keys that have state",
    options: [
      anyNode,
      { flags: "--limit <count>", says: "maximum number of keys (default: all)" },
      partialSearch,
    ],
    examples: [["keys cart al", 'keys that start with "al"']],
    load: () => import("./verbs/keys.ts"),
  },
  {
    usage: "find <function> [conditions]",
    group: "Use",
    summary: "Find keys by the values in a function's index",
    details: conditionsHelp,
    options: [
      anyNode,
      keyPrefix,
      { flags: "--order <name>", says: "indexed value to sort by (default: the key)" },
      { flags: "--descending", says: "sort from largest to smallest" },
      { flags: "--limit <count>", says: "maximum number of keys (default: all)" },
      { flags: "--offset <count>", says: "number of matches to skip" },
      { flags: "--count", says: "also print the number of all matches, on standard error" },
      { flags: "--query <name>", says: "print this query's result for each match" },
      queryInput,
      partialSearch,
      { flags: "--csv", says: "print CSV for a spreadsheet" },
    ],
    examples: [
      [`find order '{"customer":"ann"}'`, "all of Ann's orders"],
      ["find order --order amount --descending --limit 10", "the ten largest"],
      ["find order --query receipt --csv", "every order's receipt"],
    ],
    load: () => import("./verbs/find.ts"),
  },
  {
    usage: "query <function> <query> <keys...>",
    group: "Use",
    summary: "Run one query on several keys",
    options: [anyNode, queryInput, { flags: "--csv", says: "print CSV for a spreadsheet" }],
    examples: [["query cart items alice bob", "the items in two carts"]],
    load: () => import("./verbs/query.ts"),
  },
  {
    usage: "total <function> [conditions]",
    group: "Use",
    summary: "Count keys and add up an indexed value",
    details: conditionsHelp,
    options: [
      anyNode,
      keyPrefix,
      { flags: "--by <name>", says: "indexed value to group by" },
      { flags: "--sum <name>", says: "indexed number to add up" },
      partialSearch,
      { flags: "--csv", says: "print CSV for a spreadsheet" },
    ],
    examples: [["total order --by customer --sum amount", "what each customer has spent"]],
    load: () => import("./verbs/total.ts"),
  },
  {
    usage: "tail <function/key>",
    group: "Use",
    summary: "Print a key's events as they happen",
    options: [
      anyNode,
      {
        flags: "--after <cursor>",
        says: "resume after this event, or `now` (default: the oldest kept)",
      },
    ],
    examples: [["tail order/17", "until Ctrl-C"]],
    load: () => import("./verbs/tail.ts"),
  },
  {
    usage: "where <function/key>",
    group: "Use",
    summary: "Show which nodes hold a key",
    options: [anyNode],
    examples: [["where cart/alice", "its primary and its copies"]],
    load: () => import("./operate/where.ts"),
  },
  {
    usage: "bench <function> <operation> [input]",
    group: "Use",
    summary: "Measure the throughput and latency of an operation",
    details: "The calls are real: they change the keys bench-0, bench-1 and so on.",
    options: [
      anyNode,
      { flags: "--seconds <count>", says: "duration in seconds", default: "5" },
      { flags: "--concurrency <count>", says: "number of concurrent calls", default: "64" },
      { flags: "--keys <count>", says: "number of keys", default: "1000" },
    ],
    examples: [["bench cart add tea", "from one client, for five seconds"]],
    load: () => import("./verbs/bench.ts"),
  },
  {
    usage: "explain <code>",
    group: "Use",
    summary: "Explain an error code and what to do about it",
    examples: [["explain unavailable", "look up an error code"]],
    load: () => import("./verbs/explain.ts"),
  },
  {
    usage: "start <file>",
    group: "Operate",
    summary: "Run one node in production",
    details:
      "FILE is a JavaScript module that exports `functions`, or each function by name. On Ctrl-C or SIGTERM, the node hands its keys over to the other nodes before it exits. Nodes on different machines need the same secret: set LATTICEWORK_SECRET, or name a file in LATTICEWORK_SECRET_FILE. An s3:// bucket is reached with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY or a role of ECS or EKS, with AWS_REGION and, for other stores than Amazon's, AWS_ENDPOINT_URL.",
    options: settings([
      { flags: "--host <address>", says: "address to listen on", default: "127.0.0.1" },
      { flags: "--port <port>", says: "port to listen on; 0 picks a free port", default: "7400" },
      {
        flags: "--routes-port <port>",
        says: "second port, which serves only your routes and webhooks",
      },
      join,
      cluster,
      {
        flags: "--id <name>",
        says: "node id; keep it the same across restarts (default: host:port)",
      },
      {
        flags: "--min-nodes <count>",
        says: "report ready only when this many nodes are alive",
        default: "1",
      },
      { flags: "--zone <name>", says: "zone of this node; copies are spread across zones" },
      { flags: "--weight <share>", says: "relative share of the load, 0.1 to 10", default: "1" },
      {
        flags: "--replicas <count>",
        says: "number of copies of each key; must be the same on all nodes",
        default: "3",
      },
      {
        flags: "--partitions <count>",
        says:
          "slices of the key space, a power of two from 1 to 4096, the same on all nodes: " +
          "256 unless the cluster, the data folder or the bucket has another number; 1 makes a primary with standbys",
      },
      {
        flags: "--data-dir <folder>",
        says: "keep the data in this folder (default: one in ./latticework-data, or none with --bucket or --from)",
      },
      {
        flags: "--in-memory",
        says: "use no data folder: without a bucket, all data is lost when the cluster stops",
      },
      {
        flags: "--bucket <url>",
        says: "save the cluster continuously to s3://bucket/prefix or file:///path, and start from there",
      },
      {
        flags: "--bucket-every <time>",
        says: "how often to save, from 1s to 1h (default: 10s; a single node without a data folder saves before it answers)",
      },
      {
        flags: "--bucket-keep <time>",
        says: "how long to keep earlier instants, at least 1m (default: 7d, or a longer time given before)",
      },
      {
        flags: "--bucket-force",
        says: "use the bucket even if it was saved with another secret, or is newer than the data folder",
      },
      {
        flags: "--take-over",
        says: "ask a running cluster that this node cannot reach to hand the bucket over",
      },
      {
        flags: "--from <url>",
        says: "start a new cluster as a copy of the one in this bucket, paused until `latticework resume`",
      },
      {
        flags: "--at <time>",
        says: "with --from: copy the cluster as it was then, such as 2026-12-28T10:15Z",
      },
      {
        flags: "--advertise <address>",
        says: "address that others use to reach this node (default: the listen address)",
      },
      { flags: "--tls-cert <file>", says: "TLS certificate for clients on other machines" },
      { flags: "--tls-key <file>", says: "private key of the certificate" },
      {
        flags: "--allowed-origins <origins>",
        says: "other sites whose pages may call this node, as https://host",
        isList: true,
      },
      {
        flags: "--insecure",
        says: "serve other machines even without a secret or auth",
      },
      { flags: "--cold-keys", says: "move idle keys to the data folder when memory gets scarce" },
      { flags: "--expose-errors", says: "send the messages of handler exceptions to callers" },
      {
        flags: "--watchdog <mode>",
        says: "when a handler blocks the node: off, warn, exit (if other nodes can take over) or always-exit",
        default: "exit",
      },
      { flags: "--accept-deploys", says: "run the code that `latticework deploy` brings" },
      { flags: "--usage-file <file>", says: "append usage events to this file every minute" },
      {
        flags: "--scale <range>",
        says: "run this many nodes on this machine, by their load, such as 1..8",
      },
      {
        flags: "--scale-down-after <time>",
        says: "how long the load must stay low before --scale removes a node",
        default: "5m",
      },
      {
        flags: "--idle-exit <time>",
        says: "exit when unused for this long, such as 5m; for a single node with a data folder or a bucket",
      },
      {
        flags: "--wake-file <file>",
        says: "before an idle exit, write to this file when the next timer is due",
      },
      { ...logLevel, default: "info" },
    ]),
    examples: [
      ["start dist/functions.js", "the first node"],
      ["start dist/functions.js --port 7401 --join ws://127.0.0.1:7400", "a second node"],
      ["start dist/functions.js --scale 1..8", "as many nodes as the load needs"],
      ["start dist/functions.js --bucket s3://shop/prod", "with a continuous backup"],
      ["start dist/functions.js --from s3://shop/prod", "a copy of that cluster"],
    ],
    load: () => import("./start/start.ts"),
  },
  {
    usage: "scale-node <file> <flags>",
    group: "Operate",
    summary: "One node of start --scale",
    isHidden: true,
    examples: [],
    load: () => import("./scale/scale-node.ts"),
  },
  {
    usage: "deploy <file>",
    group: "Operate",
    summary: "Run new code on all nodes, without a restart",
    details:
      "FILE is a TypeScript or JavaScript module, as for dev. It is bundled with esbuild, one node tries it, and every node loads it before any switches. The nodes must run with --accept-deploys. They switch to the file's auth too, if it exports one. Its migrate, index and schemas are first tried on all keys, and it is refused if they fail on a key, or would damage one, where the running code does not. Exits with code 5 if a node does not run the code yet.",
    options: [
      anyNode,
      {
        flags: "--check",
        says: "deploy nothing: list what the check of all keys finds, and exit with code 1 if any fails",
      },
      { flags: "--force", says: "deploy whatever the checks of the keys and of auth find" },
      {
        flags: "--external <package>",
        says: "leave out this package, which is installed on the nodes; repeatable",
        isList: true,
      },
      {
        flags: "--trial <time>",
        says: "how long one node tries the code first, from 0s to 2m; 10s by default, 1s for a single node",
      },
    ],
    examples: [
      ["deploy functions.ts", "with all that it imports"],
      ["deploy functions.ts --check", "see what it would do to the data"],
      ["deploy functions.ts --external sharp", "with a native addon"],
    ],
    load: () => import("./deploy/deploy.ts"),
  },
  {
    usage: "rollback [release]",
    group: "Operate",
    summary: "Go back to earlier code",
    details:
      "State is not rolled back, but auth is. Release 0 is the code that the nodes were started with. If auth refuses your token, the command proves the secret in LATTICEWORK_SECRET instead.",
    options: [
      anyNode,
      { flags: "--force", says: "roll back even if the earlier auth might lock you out" },
    ],
    examples: [
      ["rollback", "undo the last deploy; again for the one before"],
      ["rollback 7", "use the number from `latticework status`"],
    ],
    load: () => import("./deploy/rollback.ts"),
  },
  {
    usage: "migrate <function>",
    group: "Operate",
    summary: "Bring every key up to its function's version",
    details:
      "Runs migrate on the keys that need it, beside live calls, and says whether old fields can go. It is safe to interrupt and repeat. Exits with code 1 if a key fails or is not reached, and 5 if a node may run older code or keys stay behind.",
    options: [anyNode, keyPrefix, countOnly, keyRate],
    examples: [
      ["migrate order --dry-run", "how many keys are at which version, and which would fail"],
      ["migrate order", "store the migration of every key"],
    ],
    load: () => import("./jobs/migrate.ts"),
  },
  {
    usage: "each <function> <handler> [input]",
    group: "Operate",
    summary: "Run a handler once on every key",
    details:
      "INPUT is read as for call. Keys that are created after the start are left out. The command is refused while the same job is unfinished, because some keys would run it twice. Exits with code 1 if a key fails or is not reached.",
    options: [
      anyNode,
      keyPrefix,
      countOnly,
      keyRate,
      {
        flags: "--resume <id>",
        says: "continue a job of the last 24 hours, and retry its failed keys",
      },
      { flags: "--force", says: "give up the same unfinished job, and run on every key again" },
    ],
    examples: [["each account credit 500 --prefix acme/", "credit all accounts of a customer"]],
    load: () => import("./jobs/each.ts"),
  },
  {
    usage: "usage [files...]",
    group: "Operate",
    summary: "Show who has used what, and what it costs",
    details:
      "FILES are those that nodes write with --usage-file. They may be compressed and may overlap: each event counts once. Use - for standard input. Without FILES, it shows the usage since the nodes started. Exits with code 1 if a line cannot be read.",
    options: [
      anyNode,
      { flags: "--by <name>", says: "function or principal (default: both)", isList: true },
      { flags: "--from <time>", says: "from this month, day (UTC) or time" },
      { flags: "--to <time>", says: "up to this one, which is not included" },
      { flags: "--prices <file>", says: "add costs from this JSON price list" },
      { flags: "--csv", says: "print CSV for a spreadsheet" },
    ],
    examples: [
      ["usage usage.ndjson --by principal --prices prices.json", "the cost per customer"],
      ["usage *.ndjson --from 2026-12 --to 2027-01 --csv", "one month of all nodes"],
    ],
    load: () => import("./usage/usage.ts"),
  },
  {
    usage: "status",
    group: "Operate",
    summary: "List the nodes, any problems and any missing functions",
    details: "Exits with code 5 if there is a problem.",
    options: [anyNode],
    examples: [["status --json", "print JSON for a script"]],
    load: () => import("./operate/status.ts"),
  },
  {
    usage: "nodes",
    group: "Operate",
    summary: "Show each node's load and the round-trip times between nodes",
    options: [anyNode],
    examples: [["nodes", "find a slow node"]],
    load: () => import("./operate/nodes.ts"),
  },
  {
    usage: "ring",
    group: "Operate",
    summary: "Show the partitions per node and the busiest partitions",
    options: [anyNode],
    examples: [["ring --json", "list every partition"]],
    load: () => import("./operate/ring.ts"),
  },
  {
    usage: "timeline",
    group: "Operate",
    summary: "List recent events on all nodes",
    options: [anyNode],
    examples: [["timeline", "joins, crashes and moves"]],
    load: () => import("./operate/timeline.ts"),
  },
  {
    usage: "events",
    group: "Operate",
    summary: "Stream cluster events as one node sees them",
    options: [anyNode],
    examples: [["events", "until Ctrl-C"]],
    load: () => import("./operate/events.ts"),
  },
  {
    usage: "top [function]",
    group: "Operate",
    summary: "Show the busiest functions, or the busiest keys of one function",
    options: [anyNode],
    examples: [
      ["top", "all functions"],
      ["top cart", "the busiest keys of cart"],
    ],
    load: () => import("./operate/top.ts"),
  },
  {
    usage: "slow [function]",
    group: "Operate",
    summary: "Show the slowest recent calls, and where they spent their time",
    options: [anyNode],
    examples: [
      ["slow", "all functions"],
      ["slow cart", "the slowest calls of cart"],
    ],
    load: () => import("./operate/slow.ts"),
  },
  {
    usage: "failed [target]",
    group: "Operate",
    summary: "List failed background work, and retry or discard it",
    details:
      "Covers sends, events, timers, tasks, and the messages that sinks have set aside. TARGET is the function or function/key that keeps the work: for a send, its sender. Exits with code 3 if part of the cluster did not answer, and with 1 if something could not be retried.\n\nNot kept: calls of clients, and the runs of repeating timers. `latticework failures` counts failed calls, whether or not they are kept.",
    options: [
      anyNode,
      {
        flags: "--kind <kind>",
        says: "send, event, timer, task or message; repeatable",
        isList: true,
      },
      { flags: "--name <name>", says: "only this handler or task" },
      {
        flags: "--older-than <time>",
        says: "only failures older than an age, such as 2h, or a time",
      },
      { flags: "--newer-than <time>", says: "only failures newer than an age or a time" },
      { flags: "--limit <count>", says: "items on a page (default: 50)" },
      { flags: "--after <cursor>", says: "continue after an earlier page" },
      { flags: "--retry", says: "run the work again; needs --id or --all" },
      { flags: "--discard", says: "drop the work permanently; needs --id or --all" },
      { flags: "--id <id>", says: "one item of the key TARGET" },
      { flags: "--all", says: "all items that match, on all pages" },
      { flags: "--force", says: "retry work even if that could do harm, as after an undo" },
      { flags: "--yes", says: "do not ask for confirmation" },
    ],
    examples: [
      ["failed", "what failed, and why"],
      ["failed --newer-than 2h --retry --all", "after a bad release"],
      ["failed cart/ann --id 1x9k-sg --discard", "drop one item"],
    ],
    load: () => import("./operate/failed.ts"),
  },
  {
    usage: "failures [function]",
    group: "Operate",
    summary: "Show each handler's refusals and errors, with the latest messages",
    options: [anyNode],
    examples: [
      ["failures", "all functions"],
      ["failures account", "one function, with more messages"],
    ],
    load: () => import("./operate/failures.ts"),
  },
  {
    usage: "discard <sender> [id]",
    group: "Operate",
    summary: "Drop a pending send permanently",
    details: "To drop work that has failed, use `latticework failed --discard`.",
    options: [
      anyNode,
      { flags: "--to <target>", says: "all pending sends to this function or key" },
      { flags: "--yes", says: "do not ask for confirmation" },
    ],
    examples: [
      ["discard account/ann 1x9k-sg", "use the id from `inspect`"],
      ["discard shop/main --to mail/bob", "the sends that wait for a stuck key"],
    ],
    load: () => import("./operate/discard.ts"),
  },
  {
    usage: "release <target>",
    group: "Operate",
    summary: "Let quarantined calls run again",
    details:
      "A call that blocks a node is quarantined, and `latticework status` lists it. TARGET is a function name or function/key. Fix the cause first: waiting sends and timers run again within seconds, and can block another node.",
    options: [anyNode],
    examples: [
      ["release report/june", "the calls of one key"],
      ["release report", "all calls of one function"],
    ],
    load: () => import("./operate/release.ts"),
  },
  {
    usage: "inspect <function/key>",
    group: "Operate",
    summary: "Show a key's expiry, tasks, timers, and pending and refused sends",
    options: [anyNode],
    examples: [["inspect cart/alice", "the pending work of one key"]],
    load: () => import("./operate/inspect.ts"),
  },
  {
    usage: "tasks [target]",
    group: "Operate",
    summary: "List tasks, or show the steps of one",
    details:
      "TARGET is a function name or function/key. Tasks are listed oldest first. Exits with code 3 if part of the cluster did not answer. To retry or discard failed tasks, use `latticework failed`.",
    options: [
      anyNode,
      {
        flags: "--status <status>",
        says: "failed, stuck, running or waiting; repeatable",
        isList: true,
      },
      { flags: "--name <task>", says: "only tasks with this name" },
      { flags: "--older-than <time>", says: "only tasks older than an age, such as 2h, or a time" },
      { flags: "--newer-than <time>", says: "only tasks newer than an age or a time" },
      { flags: "--limit <count>", says: "tasks on a page (default: 50)" },
      { flags: "--after <cursor>", says: "continue after an earlier page" },
      { flags: "--id <id>", says: "one task of the key TARGET" },
      { flags: "--retry", says: "resume tasks that are stuck at a step; needs --id or --all" },
      { flags: "--all", says: "all stuck tasks that match" },
      { flags: "--force", says: "confirm --retry, although a renamed step would run again" },
    ],
    examples: [
      ["tasks --status failed,stuck", "what needs attention, and why"],
      ["tasks order/17 --id pay-17", "one task's input and steps"],
      ["tasks order --retry --all --force", "after a release that has added a step"],
    ],
    load: () => import("./operate/tasks.ts"),
  },
  {
    usage: "cancel <function/key>",
    group: "Operate",
    summary: "Cancel one of a key's tasks or timers",
    details: "A task's running steps are aborted and its onEnd handler runs. Nothing is undone.",
    options: [
      anyNode,
      { flags: "--task <id>", says: "the task to cancel" },
      { flags: "--force", says: "do not run the task's onEnd handler" },
      { flags: "--timer <id>", says: "the timer to cancel" },
      { flags: "--yes", says: "do not ask for confirmation" },
    ],
    examples: [["cancel chat/alice --task answer-7", "use the id from `latticework inspect`"]],
    load: () => import("./operate/cancel.ts"),
  },
  {
    usage: "drain <node>",
    group: "Operate",
    summary: "Move a node's keys to the other nodes and shut it down",
    options: [anyNode],
    examples: [["drain 127.0.0.1:7401", "use the id from `latticework status`"]],
    load: () => import("./operate/drain.ts"),
  },
  {
    usage: "forget [node]",
    group: "Operate",
    summary: "Remove a dead node that will not return",
    details:
      "Data that only this node held is lost. Make sure that the node is down, not just unreachable. " +
      "Once all owners of a partition are forgotten, it is loaded from the bucket. Without a node, the command does only that.",
    options: [
      anyNode,
      { flags: "--start-empty", says: "without a bucket, begin the lost partitions empty" },
      { flags: "--yes", says: "do not ask for confirmation" },
    ],
    examples: [
      ["forget 127.0.0.1:7401", "use the id from `latticework status`"],
      ["forget --start-empty", "give up the keys that have no copy left"],
    ],
    load: () => import("./operate/forget.ts"),
  },
  {
    usage: "resume",
    group: "Operate",
    summary: "Let a paused cluster run its timers, tasks and sends",
    details:
      "A cluster is paused after a restore, an import with --no-timers, or a start with --from. It serves calls, but its timers, tasks, sends, expiry and connectors wait. Once resumed, it does all that is overdue, even what the original has done already, such as sending mail. It cannot be paused again. On any other cluster, this changes nothing.",
    options: [anyNode],
    examples: [["resume", "when the copy replaces the original"]],
    load: () => import("./operate/resume.ts"),
  },
  {
    usage: "doctor",
    group: "Operate",
    summary: "Check the cluster for problems and suggest fixes",
    details: "Exits with code 5 if there is a problem.",
    options: [anyNode],
    examples: [["doctor", "run all checks"]],
    load: () => import("./operate/doctor.ts"),
  },
  {
    usage: "state get <function/key>",
    group: "Operate",
    summary: "Print a key's state",
    options: [
      anyNode,
      { flags: "--at <time>", says: "the state that the cluster's bucket has for this time" },
    ],
    examples: [
      ["state get cart/alice", "the current state"],
      ["state get cart/alice --at 2026-12-28T10:15Z", "as it was then"],
    ],
    load: () => import("./state/get.ts"),
  },
  {
    usage: "state rewind <function/key>",
    group: "Operate",
    summary: "Give a key the state that it had at an earlier time",
    details:
      "The state comes from the cluster's bucket, from the newest instant at or before the time. The key's timers, expiry and tasks stay as they are, and no send is undone.",
    options: [
      anyNode,
      { flags: "--to <time>", says: 'such as "10m ago" or "2026-12-28 11:15"; required' },
      {
        flags: "--as <function/key>",
        says: "write this empty key of the same function, and leave the original alone",
      },
      { flags: "--yes", says: "do not ask for confirmation" },
    ],
    examples: [
      ["state rewind cart/alice --to 2026-12-28T10:15Z", "undo later changes"],
      ["state rewind cart/alice --to 2026-12-28T10:15Z --as cart/copy", "fork the key"],
    ],
    load: () => import("./state/rewind.ts"),
  },
  {
    usage: "state rows <function/key> <table> [conditions]",
    group: "Operate",
    summary: "Print the rows of a table",
    details: "Write conditions on the row key as JSON, with gt, gte, lt, lte or prefix.",
    options: [
      anyNode,
      { flags: "--descending", says: "start from the highest row key" },
      { flags: "--limit <count>", says: "maximum number of rows (default: all)" },
    ],
    examples: [
      ["state rows chat/lobby messages --descending --limit 50", "the last 50 rows"],
      [`state rows board/main scores '{"gte":"ann"}'`, "the rows from ann on"],
    ],
    load: () => import("./state/rows.ts"),
  },
  {
    usage: "state diff <function/key>",
    group: "Operate",
    summary: "Compare the copies of a key",
    details: "Copies may differ briefly while the key is being updated.",
    options: [anyNode],
    examples: [["state diff cart/alice", "compare each copy with the primary's"]],
    load: () => import("./state/diff.ts"),
  },
  {
    usage: "state export [file]",
    group: "Operate",
    summary: "Export all keys to a file as JSON lines",
    details:
      "The cluster keeps serving calls. The export shows all keys at one instant, with their timers and expiry, but without the sends, events and tasks that state backup saves. If no instant can be had, it writes what it can and exits with 1. Without FILE, the export goes to standard output.",
    options: [
      anyNode,
      {
        flags: "--functions <name>",
        says: "export only these functions; repeatable",
        isList: true,
      },
      { flags: "--resume", says: "finish an interrupted export, which then shows no one instant" },
    ],
    examples: [
      ["state export all.ndjson", "everything"],
      ["state export --functions cart | gzip > carts.gz", "one function, compressed"],
    ],
    load: () => import("./state/export.ts"),
  },
  {
    usage: "state import [file]",
    group: "Operate",
    summary: "Import exported keys, or rows in CSV or JSON, into a running cluster",
    details:
      "Keys that changed more recently in the cluster than in FILE are kept, so it is safe to repeat an import. Rejected lines do not stop the import and are reported at the end. FILE may be compressed. Use - for standard input.",
    options: [
      anyNode,
      { flags: "--dry-run", says: "check every line without writing anything" },
      { flags: "--strict", says: "stop at the first rejected line" },
      { flags: "--rejects <file>", says: "save the lines that were not imported to this file" },
      { flags: "--no-timers", says: "pause an empty cluster until `latticework resume`" },
      {
        flags: "--from-version <version>",
        says: "the version of lines that have none: 2, cart=2 or current; repeatable (default: 1)",
        isList: true,
      },
      {
        flags: "--replace [time]",
        says: "also overwrite newer changes made before this time (default: now)",
      },
      {
        flags: "--prune",
        says: "also delete the keys that FILE, a whole export, lacks, even newer ones; asks first",
      },
      {
        flags: "--function <name>",
        says: "read FILE as rows, in CSV or JSON lines, with a key of this function in each",
      },
      {
        flags: "--key <column>",
        says: "rows: the column that holds the keys (default: key or id)",
      },
      {
        flags: "--column <name=type>",
        says: "rows: read a column as text, number, boolean, time, time@ZONE, bytes, json or an array such as text[], or skip it; repeatable",
        isList: true,
      },
      { flags: "--decimal <mark>", says: "rows: the decimal mark, . or ," },
      { flags: "--null <text>", says: "CSV: the text that stands for a missing value" },
      {
        flags: "--nullable <column>",
        says: "rows: a missing value is null, not the field's initial value; repeatable",
        isList: true,
      },
      {
        flags: "--apostrophes <what>",
        says: "CSV: keep or remove the ' that protects text in spreadsheets",
      },
      {
        flags: "--backslashes <how>",
        says: "JSON rows: single, as psql -At prints them, or doubled, as COPY writes them",
      },
      {
        flags: "--encoding <name>",
        says: "for a file without a byte-order mark, such as windows-1252 (default: UTF-8)",
      },
      {
        flags: "--yes",
        says: "do not ask before --prune deletes keys, or --replace empties fields that have no column",
      },
    ],
    examples: [
      ["state import all.ndjson --dry-run", "preview the import"],
      ["state import all.ndjson --node ws://10.0.0.7:7400", "into another cluster"],
      ["state import users.csv --function user --key email", "from a spreadsheet or database"],
      ["state import links.ndjson --function link --column created=time@UTC", "from row_to_json"],
    ],
    load: () => import("./state/import.ts"),
  },
  {
    usage: "state backup <folder>",
    group: "Operate",
    summary: "Back up the cluster to a folder",
    details:
      "The backup is the whole cluster at one instant, with its timers and the sends and events under way. The cluster keeps serving calls. Use - for standard output.",
    options: [anyNode],
    examples: [
      ["state backup /backups/monday", "into a new folder"],
      ["state backup - | gzip > monday.gz", "compressed"],
    ],
    load: () => import("./state/backup.ts"),
  },
  {
    usage: "state restore <folder>",
    group: "Operate",
    summary: "Restore a backup into a new cluster",
    details:
      "The backup is verified before anything is written. The cluster is then paused: its sends, timers and tasks wait for `latticework resume`. Keep clients out until the restore has finished. Use - for standard input.",
    options: [
      anyNode,
      { flags: "--resume", says: "resume an interrupted restore" },
      { flags: "--no-code", says: "leave out deployed code, which takes the grant deploy" },
    ],
    examples: [
      ["state restore /backups/monday", "from a folder"],
      ["state restore - < monday.ndjson", "from standard input"],
    ],
    load: () => import("./state/restore.ts"),
  },
  {
    usage: "state delete <target>",
    group: "Operate",
    summary: "Delete a key, keys with a prefix, or a removed function's keys",
    details:
      "TARGET is function/key, or a function. Without --prefix, a function is refused while any node still defines it. No handler runs. Deleting cannot be undone.",
    options: [
      anyNode,
      keyPrefix,
      countOnly,
      { flags: "--yes", says: "do not ask for confirmation" },
    ],
    examples: [
      ["state delete cart/alice", "one key"],
      ["state delete order --prefix acme/ --dry-run", "count a customer's orders first"],
      ["state delete cart", "after a deploy that removed cart"],
    ],
    load: () => import("./jobs/delete.ts"),
  },
  {
    usage: "secret new",
    group: "Set up",
    summary: "Generate a shared secret for the nodes of a cluster",
    examples: [["secret new > secret.txt", "for LATTICEWORK_SECRET_FILE"]],
    load: () => import("./verbs/secret-new.ts"),
  },
  {
    usage: "token mint <id>",
    group: "Set up",
    summary: "Generate a client token and its entry for the nodes",
    details: "By default, the token can call, query and watch everything.",
    options: [
      {
        flags: "--may <permission>",
        says: "call, query, watch, list, observe, operate or deploy; repeatable",
        isList: true,
      },
      {
        flags: "--functions <name>",
        says: "allow only these functions; a trailing * matches a prefix, as in room*",
        isList: true,
      },
      { flags: "--keys <prefix>", says: "allow only keys with this prefix", isList: true },
      {
        flags: "--exact-key <key>",
        says: "allow only this whole key; repeatable",
        isList: true,
        keepsCommas: true,
      },
    ],
    examples: [
      ["token mint ann", "for use with auth: tokenAuth([…])"],
      ["token mint u1 --functions user --exact-key u1", "for user/u1, but not user/u17"],
      ["token mint ops --may observe,operate", "for operator commands"],
    ],
    load: () => import("./verbs/token-mint.ts"),
  },
];
