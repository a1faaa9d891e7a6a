/** All verbs, in the order of the help. `docs/command-line.md` is compared with them. */
import type { Verb, VerbOption } from "./verb.ts";

const anyNode: VerbOption = {
  flags: "--node <address>",
  says: "a node of the cluster; may be given again",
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
  says: "a node to join through, ws://host:port; may be given again",
  isList: true,
};
const allRefused: VerbOption = {
  flags: "--all",
  says: "every refused send of SENDER, which may then be a whole function",
};
const logLevel: VerbOption = {
  flags: "--log <level>",
  says: "debug, info, warn, error or silent",
  default: "warn",
};

/** Options of nodes, which those who deploy them set once for all machines. */
function settings(options: readonly VerbOption[]): readonly VerbOption[] {
  return options.map((option) => ({ ...option, isSetting: true }));
}

export const verbs: readonly Verb[] = [
  {
    usage: "init <folder>",
    group: "Begin",
    summary: "Make a project with a first function and a client",
    options: [{ flags: "--no-install", says: "only write the files" }],
    examples: [["init hello", "then: cd hello"]],
    load: () => import("./init/init.ts"),
  },
  {
    usage: "dev <file>",
    group: "Begin",
    summary: "Run your functions on several nodes, and reload them when you save",
    details:
      "FILE is TypeScript or JavaScript and exports `functions`, or each function by its name. Saving it, a file that it imports or .env reloads the functions and keeps their state. A node that dies is restarted. Ctrl-C ends all nodes.",
    options: settings([
      { flags: "--nodes <count>", says: "how many nodes", default: "3" },
      {
        flags: "--port <port>",
        says: "port of the first node; the others follow",
        default: "7400",
      },
      join,
      cluster,
      {
        flags: "--data-dir <folder>",
        says: "keep the state in this folder between runs (default: in memory only)",
      },
      logLevel,
    ]),
    examples: [
      ["dev functions.ts", "three nodes on ports 7400 to 7402"],
      ["dev functions.ts --data-dir data", "with state that survives Ctrl-C"],
      ["dev functions.ts --nodes 1 --port 7403 --join ws://127.0.0.1:7400", "one more"],
    ],
    load: () => import("./dev/dev.ts"),
  },
  {
    usage: "dev-node <file>",
    group: "Begin",
    summary: "One node of dev",
    isInternal: true,
    options: [
      { flags: "--port <port>", says: "port" },
      { flags: "--data-dir <folder>", says: "its own" },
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
    details: "The input is JSON; what is no JSON is taken as text.",
    options: [anyNode, { flags: "--timeout <ms>", says: "how long the call may take" }],
    examples: [
      ["call cart/alice add tea", "with a text"],
      [`call cart/alice add '{"sku":"tea","quantity":2}'`, "with an object"],
      ["call cart/alice items --json", "for a script"],
    ],
    load: () => import("./verbs/call.ts"),
  },
  {
    usage: "watch <function/key> [query] [input]",
    group: "Use",
    summary: "Print a state or the result of a query, and each new one",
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
    summary: "List the functions and what they can do",
    options: [anyNode],
    examples: [["functions", "names, handlers and queries"]],
    load: () => import("./operate/functions.ts"),
  },
  {
    usage: "keys <function> [prefix]",
    group: "Use",
    summary: "List the keys of a function that have state",
    options: [anyNode, { flags: "--limit <count>", says: "at most so many (default: all)" }],
    examples: [["keys cart al", "those that begin so"]],
    load: () => import("./verbs/keys.ts"),
  },
  {
    usage: "where <function/key>",
    group: "Use",
    summary: "Say which nodes have a key",
    options: [anyNode],
    examples: [["where cart/alice", "its primary and its copies"]],
    load: () => import("./operate/where.ts"),
  },
  {
    usage: "bench <function> <operation> [input]",
    group: "Use",
    summary: "Measure how fast an operation is",
    details: "The calls are real: they change the keys bench-0, bench-1 and so on.",
    options: [
      anyNode,
      { flags: "--seconds <count>", says: "how long", default: "5" },
      { flags: "--concurrency <count>", says: "calls at the same time", default: "64" },
      { flags: "--keys <count>", says: "how many keys", default: "1000" },
    ],
    examples: [["bench cart add tea", "from one client, for five seconds"]],
    load: () => import("./verbs/bench.ts"),
  },
  {
    usage: "explain <code>",
    group: "Use",
    summary: "Say what an error code means, and what to do",
    examples: [["explain unavailable", "after an error"]],
    load: () => import("./verbs/explain.ts"),
  },
  {
    usage: "start <file>",
    group: "Operate",
    summary: "Run one node in production",
    details:
      "FILE is JavaScript and exports `functions`, or each function by its name. Ctrl-C and SIGTERM hand over to the other nodes first. Nodes of several machines share LATTICEWORK_SECRET, or the file LATTICEWORK_SECRET_FILE.",
    options: settings([
      { flags: "--host <address>", says: "where it listens", default: "127.0.0.1" },
      { flags: "--port <port>", says: "0 picks a free one", default: "7400" },
      join,
      cluster,
      { flags: "--id <name>", says: "its name; keep it over restarts (default: host:port)" },
      {
        flags: "--min-nodes <count>",
        says: "be ready only when so many nodes are alive",
        default: "1",
      },
      { flags: "--zone <name>", says: "where it is: copies are spread over zones" },
      { flags: "--weight <share>", says: "share of the load, 0.1 to 10", default: "1" },
      {
        flags: "--replicas <count>",
        says: "copies of every key, the same on all nodes",
        default: "3",
      },
      {
        flags: "--data-dir <folder>",
        says: "where it writes down what it holds (default: nowhere)",
      },
      { flags: "--advertise <address>", says: "where others reach it (default: as bound)" },
      { flags: "--tls-cert <file>", says: "certificate for clients of other machines" },
      { flags: "--tls-key <file>", says: "its key" },
      {
        flags: "--insecure",
        says: "serve other machines without secret and auth",
      },
      { flags: "--expose-errors", says: "tell callers what a handler threw" },
      { ...logLevel, default: "info" },
    ]),
    examples: [
      ["start dist/functions.js", "the first node"],
      ["start dist/functions.js --port 7401 --join ws://127.0.0.1:7400", "another one"],
    ],
    load: () => import("./start/start.ts"),
  },
  {
    usage: "status",
    group: "Operate",
    summary: "List the nodes, what is wrong, and functions that are missing",
    details: "Ends with exit code 5 if anything is wrong.",
    options: [anyNode],
    examples: [["status --json", "for a script"]],
    load: () => import("./operate/status.ts"),
  },
  {
    usage: "nodes",
    group: "Operate",
    summary: "Show each node's load, and the round trips between nodes",
    options: [anyNode],
    examples: [["nodes", "to find the slow one"]],
    load: () => import("./operate/nodes.ts"),
  },
  {
    usage: "ring",
    group: "Operate",
    summary: "Show who leads how many partitions, and the busiest ones",
    options: [anyNode],
    examples: [["ring --json", "with every partition"]],
    load: () => import("./operate/ring.ts"),
  },
  {
    usage: "timeline",
    group: "Operate",
    summary: "List what has happened to the nodes lately",
    options: [anyNode],
    examples: [["timeline", "joins, crashes and moves"]],
    load: () => import("./operate/timeline.ts"),
  },
  {
    usage: "events",
    group: "Operate",
    summary: "Print what happens to the cluster, as one node sees it",
    options: [anyNode],
    examples: [["events", "until Ctrl-C"]],
    load: () => import("./operate/events.ts"),
  },
  {
    usage: "top [function]",
    group: "Operate",
    summary: "Show which functions are busy, or which keys of one",
    options: [anyNode],
    examples: [
      ["top", "all functions"],
      ["top cart", "the busiest keys of one"],
    ],
    load: () => import("./operate/top.ts"),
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
    usage: "refused [sender]",
    group: "Operate",
    summary: "List the sends that were refused, oldest first",
    details: "SENDER is a function, or function/key.",
    options: [anyNode, { flags: "--limit <count>", says: "how many to list", default: "50" }],
    examples: [
      ["refused", "in the whole cluster"],
      ["refused account/ann", "those that one key sent"],
    ],
    load: () => import("./operate/refused.ts"),
  },
  {
    usage: "redeliver <sender> [id]",
    group: "Operate",
    summary: "Send a refused send again",
    details: "If it is refused again, it returns to the list with a new id.",
    options: [anyNode, allRefused],
    examples: [
      ["redeliver account/ann 1x9k-sg", "by its id in `latticework refused`"],
      ["redeliver account --all", "all that the keys of one function sent"],
    ],
    load: async () => (await import("./operate/resolve-refused.ts")).verbFor("redeliver"),
  },
  {
    usage: "discard <sender> [id]",
    group: "Operate",
    summary: "Drop a refused send for good",
    options: [anyNode, allRefused, { flags: "--yes", says: "do not ask" }],
    examples: [
      ["discard account/ann 1x9k-sg", "by its id in `latticework refused`"],
      ["discard account/ann --all --yes", "all that one key sent"],
    ],
    load: async () => (await import("./operate/resolve-refused.ts")).verbFor("discard"),
  },
  {
    usage: "inspect <function/key>",
    group: "Operate",
    summary: "Show a key's expiry, timers, and pending and refused sends",
    options: [anyNode],
    examples: [["inspect cart/alice", "what it has yet to do"]],
    load: () => import("./operate/inspect.ts"),
  },
  {
    usage: "drain <node>",
    group: "Operate",
    summary: "Let a node hand over to the others and stop",
    options: [anyNode],
    examples: [["drain 127.0.0.1:7401", "by its id in `latticework status`"]],
    load: () => import("./operate/drain.ts"),
  },
  {
    usage: "forget <node>",
    group: "Operate",
    summary: "Go on without a dead node that will not return",
    details: "Data that only this node held is given up. Be sure that it is not just cut off.",
    options: [anyNode, { flags: "--yes", says: "do not ask" }],
    examples: [["forget 127.0.0.1:7401", "by its id in `latticework status`"]],
    load: () => import("./operate/forget.ts"),
  },
  {
    usage: "doctor",
    group: "Operate",
    summary: "Check the cluster, and say how to mend what is wrong",
    details: "Ends with exit code 5 if anything is wrong.",
    options: [anyNode],
    examples: [["doctor", "each finding with its remedy"]],
    load: () => import("./operate/doctor.ts"),
  },
  {
    usage: "state get <function/key>",
    group: "Operate",
    summary: "Print a state",
    options: [anyNode],
    examples: [["state get cart/alice", "as it is now"]],
    load: () => import("./state/get.ts"),
  },
  {
    usage: "state diff <function/key>",
    group: "Operate",
    summary: "Compare the copies of a key",
    details: "Copies of a key that is being changed may differ for a moment.",
    options: [anyNode],
    examples: [["state diff cart/alice", "each with that of the primary"]],
    load: () => import("./state/diff.ts"),
  },
  {
    usage: "state export [file]",
    group: "Operate",
    summary: "Write all keys to a file, as lines of JSON",
    details:
      "Calls go on meanwhile. Each key is as it was at some moment, with its timers and expiry. Without FILE, the lines go to standard output.",
    options: [
      anyNode,
      { flags: "--functions <name>", says: "only these; may be given again", isList: true },
      { flags: "--resume", says: "go on with what an interrupted export has left" },
    ],
    examples: [
      ["state export all.ndjson", "everything"],
      ["state export --functions cart | gzip > carts.gz", "one function, compressed"],
    ],
    load: () => import("./state/export.ts"),
  },
  {
    usage: "state import <file>",
    group: "Operate",
    summary: "Write the keys of an export into a running cluster",
    details:
      "What was changed in the cluster later than in FILE stays, so the same command can be given again. Lines that cannot be written are told at the end, and stop no others. FILE may be compressed; - is standard input.",
    options: [
      anyNode,
      { flags: "--dry-run", says: "check every line, and write nothing" },
      { flags: "--strict", says: "stop at the first line that cannot be written" },
      { flags: "--rejects <file>", says: "keep the lines that were not written" },
      { flags: "--no-timers", says: "leave out timers and expiry, until they are imported, too" },
      {
        flags: "--replace [time]",
        says: "write over later changes, too, if they were made before this time (default: now)",
      },
    ],
    examples: [
      ["state import all.ndjson --dry-run", "what would happen"],
      ["state import all.ndjson --node ws://10.0.0.7:7400", "into another cluster"],
    ],
    load: () => import("./state/import.ts"),
  },
  {
    usage: "state backup <folder>",
    group: "Operate",
    summary: "Write all that the cluster holds to a folder, to found a new one",
    details:
      "Calls go on meanwhile. Each key is as it was at some moment, with its timers and expiry; calls that were still to be sent are left out. - is standard output.",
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
    summary: "Fill a new cluster with a backup",
    details:
      "The backup is checked before anything is written. Let clients in when this has ended. - is standard input.",
    options: [anyNode, { flags: "--resume", says: "go on with a restore that was interrupted" }],
    examples: [
      ["state restore /backups/monday", "from a folder"],
      ["state restore - < monday.ndjson", "from what went to standard output"],
    ],
    load: () => import("./state/restore.ts"),
  },
  {
    usage: "state delete <function>",
    group: "Operate",
    summary: "Delete all keys of a function that was removed",
    details: "Refused while any node defines the function. This cannot be undone.",
    options: [anyNode, { flags: "--yes", says: "do not ask" }],
    examples: [["state delete cart", "after a deploy without cart"]],
    load: () => import("./state/delete.ts"),
  },
  {
    usage: "secret new",
    group: "Set up",
    summary: "Print a new secret for the nodes of a cluster",
    examples: [["secret new > secret.txt", "for LATTICEWORK_SECRET_FILE"]],
    load: () => import("./verbs/secret-new.ts"),
  },
  {
    usage: "token mint <id>",
    group: "Set up",
    summary: "Print a new token for a client, and what the nodes keep of it",
    details: "Without options the token may call, query and watch everything.",
    options: [
      {
        flags: "--may <permission>",
        says: "call, query, watch, list, observe or operate; may be given again",
        isList: true,
      },
      {
        flags: "--functions <name>",
        says: "only these; room* for all that begin so",
        isList: true,
      },
      { flags: "--keys <beginning>", says: "only keys that begin so", isList: true },
    ],
    examples: [
      ["token mint ann", "for the option auth: tokenAuth([…])"],
      ["token mint ops --may observe,operate", "for the operators' commands"],
    ],
    load: () => import("./verbs/token-mint.ts"),
  },
];
