/**
 * `latticework dev functions.ts`: a small cluster on this machine. Each node is a process, so that
 * one can be killed to see what happens.
 */
import path from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { consoleAddress } from "../console-address.ts";
import { exitCodes, type ExitCode } from "../exit-codes.ts";
import type { Terminal } from "../terminal.ts";
import { UsageError } from "../usage-error.ts";
import type { Invocation, RunVerb } from "../verb.ts";
import { FileWatch } from "./file-watch.ts";
import type { Ready } from "./messages.ts";
import { NodeProcess } from "./node-process.ts";

const nodesMax = 16;
/** Under calls some copy always lags a little, so the wait for them has an end. */
const copiesWaitMsMax = 15_000;
const copiesLookMs = 50;

export const run: RunVerb = async (invocation, terminal) => {
  const nodes: NodeProcess[] = [];
  const isReady = leaveOnSignals(nodes, terminal);
  const ready = await startNodes(invocation, nodes);
  if (ready === undefined) {
    for (const node of nodes) node.leave();
    return failureOf(nodes);
  }
  isReady();
  announce(invocation, terminal, nodes, ready);
  const watch = followSources(invocation, terminal, nodes, ready[0]!);
  await Promise.all(nodes.map((node) => node.ended));
  watch.close();
  return exitCodes.ok;
};

/** The exit code of the node that could not start. */
async function failureOf(nodes: readonly NodeProcess[]): Promise<ExitCode> {
  const codes = await Promise.all(nodes.map((node) => node.ended));
  const code = codes.find((how) => how !== 0);
  return typeof code === "number" ? (code as ExitCode) : exitCodes.failed;
}

/** The first creates the cluster, the others join it. Undefined if one could not start. */
async function startNodes(
  { words: [file = ""], options }: Invocation,
  nodes: NodeProcess[],
): Promise<readonly Ready[] | undefined> {
  const count = countOf(options["nodes"]);
  const port = Number(options["port"]);
  const start = (index: number, join: readonly string[]): Promise<Ready | undefined> => {
    const own = port === 0 ? 0 : port + index;
    const node = new NodeProcess([
      ...["dev-node", file, "--port", String(own)],
      ...["--cluster", String(options["cluster"]), "--log", String(options["log"])],
      ...join.flatMap((address) => ["--join", address]),
    ]);
    nodes.push(node);
    return node.ready;
  };
  const join = (options["join"] ?? []) as readonly string[];
  const first = await start(0, join);
  if (first === undefined) return undefined;
  const others = Array.from({ length: count - 1 }, (_, index) =>
    start(index + 1, [first.address, ...join]),
  );
  const ready = [first, ...(await Promise.all(others))];
  if (!ready.every((each) => each !== undefined)) return undefined;
  // The partitions of a cluster that was there before are led by nodes that cannot be asked here.
  if (join.length === 0) await copiesMade(nodes);
  return ready;
}

/** The first node begins with the only copies, and whoever is shown the others may kill one at once. */
async function copiesMade(nodes: readonly NodeProcess[]): Promise<void> {
  const endsAt = performance.now() + copiesWaitMsMax;
  while (performance.now() < endsAt) {
    const all = await Promise.all(nodes.map((node) => node.status()));
    if (!all.every((status) => status !== undefined)) return;
    const led = new Set(
      all.flatMap(({ primaries }) => primaries.map(({ partition }) => partition)),
    );
    const isWhole = all.every(
      ({ members, underReplicated, partitionCount }) =>
        members.length >= all.length && underReplicated.length === 0 && led.size === partitionCount,
    );
    if (isWhole) return;
    await pause(copiesLookMs);
  }
}

function countOf(text: unknown): number {
  const count = Number(text);
  if (Number.isInteger(count) && count >= 1 && count <= nodesMax) return count;
  throw new UsageError(`--nodes takes a whole number from 1 to ${String(nodesMax)}`);
}

function announce(
  { words: [file = ""], options }: Invocation,
  terminal: Terminal,
  nodes: readonly NodeProcess[],
  ready: readonly Ready[],
): void {
  const { functions, example, address: first } = ready[0]!;
  const where = nodes.length === 1 ? "one node" : `${String(nodes.length)} nodes`;
  terminal.comment(
    `${terminal.paint("green", "●")} ${terminal.paint("bold", functions.join(", "))} on ${where}; ` +
      `save ${path.basename(file)} to reload, Ctrl-C ends them`,
  );
  for (const [index, { address }] of ready.entries()) {
    const { pid = 0 } = nodes[index]!;
    terminal.result({ address, pid }, () => `  ${address}  pid ${String(pid)}`);
  }
  terminal.comment(`  console  ${consoleAddress(first)}`);
  terminal.next([...example, ...(options["port"] === "7400" ? [] : ["--node", first])]);
  for (const [index, node] of nodes.entries()) {
    void node.ended.then((how) => {
      if (how === 0) return;
      const { address } = ready[index]!;
      terminal.comment(`${terminal.paint("yellow", "●")} ${address} has ended (${String(how)})`);
      const other = ready.find((_, at) => nodes[at]!.isRunning);
      if (other === undefined) return;
      terminal.comment("  The others have its state and go on. To replace it:");
      const port = address.slice(address.lastIndexOf(":") + 1);
      terminal.next(["dev", file, "--nodes", "1", "--port", port, "--join", other.address]);
    });
  }
}

/** Has all nodes load the functions anew whenever one of their files is saved. */
function followSources(
  { words: [file = ""] }: Invocation,
  terminal: Terminal,
  nodes: readonly NodeProcess[],
  { sources }: Ready,
): FileWatch {
  let last: Promise<void> = Promise.resolve();
  const reload = async (): Promise<void> => {
    const answers = await Promise.all(nodes.map((node) => node.reload()));
    const given = answers.filter((each) => each !== undefined);
    const answer = given.find(({ problem }) => problem !== undefined) ?? given[0];
    if (answer === undefined) return;
    watch.follow([...new Set([...sources, ...answer.sources])]);
    const name = path.basename(file);
    terminal.comment(
      answer.problem === undefined
        ? `${terminal.paint("green", "●")} ${name} reloaded; the state is kept`
        : `${terminal.paint("red", "✖")} ${answer.problem}\n  The nodes go on with the functions from before.`,
    );
  };
  const watch = new FileWatch(
    () => {
      last = last.then(reload);
    },
    ({ message }) => {
      terminal.comment(`${terminal.paint("yellow", "●")} changes go unnoticed: ${message}`);
    },
  );
  watch.follow(sources);
  return watch;
}

/**
 * The first signal lets the nodes hand over, the second ends them at once; so does the first until the
 * returned function is called, because there is nothing to hand over yet.
 */
function leaveOnSignals(nodes: readonly NodeProcess[], terminal: Terminal): () => void {
  let signals = 1;
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    process.on(signal, () => {
      signals += 1;
      if (signals === 1) {
        terminal.comment("Ending the nodes; once more to end them at once");
        for (const node of nodes) node.leave();
        return;
      }
      for (const node of nodes) node.kill();
      process.exit(exitCodes.failed);
    });
  }
  return () => {
    signals = 0;
  };
}
