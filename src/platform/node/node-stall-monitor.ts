/**
 * Detects a blocked event loop. A worker thread watches a counter that a timer on the main thread
 * increments. When the counter stops, the worker calls into the main thread through V8's inspector,
 * which interrupts loops and regular expressions, though not native code such as `pbkdf2Sync`. No
 * port is opened.
 *
 * The worker counts its own ticks instead of reading a clock, so suspending the process does not
 * count as a stall.
 */
import { getHeapStatistics } from "node:v8";
import { isMainThread, Worker } from "node:worker_threads";
import type { StallMonitor, StallSample, StallWatcher } from "../stall-monitor.ts";
import { uniqueIds } from "../unique-ids.ts";
import { heartbeatMs, onHeartbeat } from "./heartbeat.ts";
import { requireFrom } from "./require-from.ts";

/** Event-loop stalls shorter than this many watchdog ticks are ignored. */
const quietTicks = 2;
const framesMax = 64;
/** The value of the heartbeat counter while stall monitoring is off. */
const resting = -1;
/** The value of the heartbeat counter that tells the watchdog thread to kill the process. */
const dying = -2;
const dyingMs = 1_000;
/** The shared-array index of the flag that says the watchdog is connected to the inspector. */
const connected = 1;
/**
 * The index of a flag in the array shared with the watchdog thread. The thread sets it after
 * finishing the task that the exiting main thread is waiting for.
 */
const taskDone = 2;
const exitTaskMs = 3_000;
/** The message that tells the watchdog thread to load the task module. */
const prepare = "prepare";
/**
 * Code that blocks the event loop is reported as filling the memory once it has used this fraction
 * of the previously free heap, or `fillingBytes` if that is less.
 */
const fillingShare = 0.25;
const fillingBytes = 512 * 1024 * 1024;
/** The exit code of a process whose event loop is stuck: `EX_SOFTWARE` of sysexits.h. */
const stuckExitCode = 70;

/**
 * The watchdog thread's code, as text so that it survives bundling. The thread detects event-loop
 * stalls, but does not decide what to do about them.
 */
const threadSource = `
const { Session } = require("node:inspector");
const { parentPort, workerData } = require("node:worker_threads");
const { counter, probeName, taskUrl } = workerData;
let task;
const load = () => (task ??= taskUrl && import(taskUrl));
const run = async (input) => (await load()).runTask(input);
parentPort.on("message", async (input) => {
  if (input === "${prepare}") return load();
  await run(input).catch(() => {});
  Atomics.store(counter, ${taskDone}, 1);
  Atomics.notify(counter, ${taskDone});
});
let seen, ticks, session, isAsking, results = [];
setInterval(() => {
  const count = Atomics.load(counter, 0);
  if (count === ${dying}) process.kill(process.pid, "SIGKILL");
  ticks = count === seen && count !== ${resting} ? ticks + 1 : 0;
  seen = count;
  if (isAsking) return;
  if (ticks < ${quietTicks}) {
    session = session?.disconnect();
    Atomics.store(counter, ${connected}, 0);
    return;
  }
  Atomics.store(counter, ${connected}, 1);
  if (!session) (session = new Session()).connectToMainThread();
  const probe = "process[Symbol.for(" + JSON.stringify(probeName) + ")]";
  const expression = probe + "(" + JSON.stringify([count, ticks, results.splice(0)]) + ")";
  isAsking = true;
  session.post("Runtime.evaluate", { expression, silent: true }, (_, answer) => {
    isAsking = false;
    for (const [id, input] of JSON.parse(answer?.result.value ?? "[]")) {
      run(input).then((result) => results.push([id, result]), () => results.push([id]));
    }
  });
}, ${heartbeatMs});
`;

type Numbered = readonly [id: number, value?: unknown];

/**
 * The stall monitors, keyed by the URL of the module that their watchdog thread runs tasks from.
 * Nodes in one process share the monitors, because they share the event loop.
 */
const monitors = new Map<string | undefined, StallMonitor>();

/**
 * Returns the process's monitor of event-loop stalls. Returns `undefined` in a worker thread,
 * because the watchdog thread can only inspect the main thread.
 * @param taskUrl the URL of a module whose `runTask` export the watchdog thread runs on request;
 *   without a module, every such request fails
 */
export function nodeStallMonitor(taskUrl: string | undefined): StallMonitor | undefined {
  if (!isMainThread) return undefined;
  if (!monitors.has(taskUrl)) monitors.set(taskUrl, new NodeStallMonitor(taskUrl));
  return monitors.get(taskUrl);
}

class NodeStallMonitor implements StallMonitor {
  readonly onHeartbeat = onHeartbeat;
  readonly #taskUrl: string | undefined;
  readonly #watchers = new Set<StallWatcher>();
  readonly #awaited = new Map<number, (result: unknown) => void>();
  #taskCount = 0;
  #expectsTasks = false;
  #thread: Worker | undefined;
  /** The heartbeat counter and flags shared with the watchdog thread, once that has started. */
  #counter: Int32Array | undefined;
  #endHeartbeat: (() => void) | undefined;
  #wasStalled = false;
  #heapAtBeat = getHeapStatistics();
  /** The uncaught exception that is being handled, which may end the process. */
  #uncaught: unknown;

  constructor(taskUrl: string | undefined) {
    this.#taskUrl = taskUrl;
  }

  watch(watcher: StallWatcher): () => void {
    this.#watchers.add(watcher);
    try {
      this.#counter ??= this.#startThread();
    } catch (error) {
      watcher.failed(error);
    }
    this.#endHeartbeat ??= onHeartbeat(this.#beat);
    this.#beat();
    return () => {
      this.#watchers.delete(watcher);
      if (this.#watchers.size > 0) return;
      this.#endHeartbeat?.();
      this.#endHeartbeat = undefined;
      if (this.#counter !== undefined) Atomics.store(this.#counter, 0, resting);
    };
  }

  prepareTasks(): void {
    this.#expectsTasks = true;
    this.#thread?.postMessage(prepare);
  }

  exit(): void {
    // The watchdog kills the process. An exit from here would print that it waits for a debugger.
    Atomics.store(this.#counter!, 0, dying);
    Atomics.wait(this.#counter!, 0, dying, dyingMs);
    // The first process of a container survives its own signal. `process.exit` would run listeners.
    (process as unknown as { reallyExit(code: number): void }).reallyExit(stuckExitCode);
  }

  #startThread(): Int32Array {
    const counter = new Int32Array(new SharedArrayBuffer(12));
    const probeName = `latticework.stall.${uniqueIds.unique()}`;
    Object.defineProperty(process, Symbol.for(probeName), { value: this.#probe });
    const workerData = { counter, probeName, taskUrl: this.#taskUrl };
    // The thread starts without the loaders and agents that the program preloads.
    const thread = new Worker(threadSource, { eval: true, workerData, execArgv: [], env: {} });
    thread.on("error", (error) => {
      for (const watcher of this.#watchers) watcher.failed(error);
    });
    thread.unref();
    this.#thread = thread;
    if (this.#expectsTasks) this.prepareTasks();
    process.on("uncaughtExceptionMonitor", (error) => (this.#uncaught = error));
    const runTask = (input: unknown): void => {
      Atomics.store(counter, taskDone, 0);
      thread.postMessage(input);
      Atomics.wait(counter, taskDone, 0, exitTaskMs);
    };
    const onExit = (): void => {
      Atomics.store(counter, 0, resting);
      const stack = this.#uncaught instanceof Error ? framesOf(this.#uncaught) : stackBelow(onExit);
      for (const watcher of this.#watchers) watcher.exiting({ stack, runTask });
      awaitDisconnect(counter);
    };
    process.on("exit", onExit);
    return counter;
  }

  #isFillingMemory(): boolean {
    const [before, now] = [this.#heapAtBeat, getHeapStatistics()];
    const grownBytes =
      now.used_heap_size + now.external_memory - before.used_heap_size - before.external_memory;
    return grownBytes > Math.min(fillingBytes, fillingShare * before.total_available_size);
  }

  readonly #beat = (): void => {
    const counter = this.#counter;
    if (counter === undefined) return;
    Atomics.store(counter, 0, (Atomics.load(counter, 0) + 1) % 2 ** 30);
    this.#heapAtBeat = getHeapStatistics();
    this.#uncaught = undefined;
    if (!this.#wasStalled) return;
    this.#wasStalled = false;
    this.#awaited.clear();
    for (const watcher of this.#watchers) watcher.resumed();
  };

  /** Called by the watchdog thread during a stall. Returns the tasks for it to run, as JSON. */
  readonly #probe = ([count, ticks, results]: [number, number, Numbered[]]): string => {
    if (count !== Atomics.load(this.#counter!, 0) || isDebugged()) return "[]";
    this.#wasStalled = true;
    for (const [id, result] of results) {
      this.#awaited.get(id)?.(result ?? undefined);
      this.#awaited.delete(id);
    }
    const tasks: Numbered[] = [];
    const sample: StallSample = {
      stalledMs: ticks * heartbeatMs,
      isFillingMemory: this.#isFillingMemory(),
      stack: () => stackBelow(this.#probe),
      runTask: (input, done) => {
        this.#awaited.set(++this.#taskCount, done);
        tasks.push([this.#taskCount, input]);
      },
    };
    for (const watcher of this.#watchers) watcher.stalled(sample);
    return JSON.stringify(tasks);
  };
}

/**
 * Waits for the watchdog to disconnect from the inspector. Otherwise a process that exits right
 * after a stall would print that it waits for a debugger.
 */
function awaitDisconnect(counter: Int32Array): void {
  for (
    let waitedMs = 0;
    Atomics.load(counter, connected) === 1 && waitedMs < dyingMs;
    waitedMs += 10
  )
    Atomics.wait(counter, 0, resting, 10);
}

/**
 * Whether a debugger may be attached, whose breakpoints would look like stalls. The inspector is
 * loaded lazily because some builds of Node.js lack it.
 */
function isDebugged(): boolean {
  const inspector = requireFrom(process.execPath)("node:inspector") as { url(): unknown };
  return inspector.url() !== undefined;
}

function stackBelow(probe: (...input: never[]) => unknown): readonly string[] {
  const { stackTraceLimit } = Error;
  const trace = { stack: "" };
  Error.stackTraceLimit = framesMax;
  Error.captureStackTrace(trace, probe);
  Error.stackTraceLimit = stackTraceLimit;
  // The first frame is the caller of the probe, such as the thread's expression.
  return framesOf(trace).slice(1);
}

function framesOf({ stack = "" }: { readonly stack?: string }): readonly string[] {
  return stack.split("\n").flatMap((line) => /^\s+at (.*)/.exec(line)?.[1] ?? []);
}
