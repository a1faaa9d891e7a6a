/**
 * Records evidence in a file, so that a crash of this process can later be distinguished from a
 * power cut or a plain kill.
 */
import { writeFileSync } from "node:fs";
import { getHeapStatistics } from "node:v8";
import { Worker } from "node:worker_threads";
import { fileModes } from "./file-modes.ts";

export interface WitnessOptions {
  readonly file: string;
  /** The text that the evidence file holds while the process is healthy. */
  readonly well: string;
  /** The text that the evidence file holds after a crash. */
  readonly crashed: string;
  /**
   * Decides whether an exit is a crash. Called in `process.exit` or after an uncaught exception.
   */
  readonly isCrash: (exitCode: number) => boolean;
  /**
   * Whether it also counts as a crash if the process is killed while its event loop is blocked or
   * its memory is low. Enabling this starts a watchdog thread.
   */
  readonly watchesHealth: boolean;
}

const beatMs = 50;
const missedBeatsMax = 6;
const heapShareMax = 0.5;
const growthBytesMax = 256 * 2 ** 20;

/**
 * The source of the watchdog thread, which counts missed heartbeats. A healthy main thread keeps
 * resetting the count.
 */
const threadCode = `
  const { file, well, crashed, missed } = process.getBuiltinModule("worker_threads").workerData;
  let written = well;
  setInterval(() => {
    const text = Atomics.add(missed, 0, 1) < ${missedBeatsMax} ? well : crashed;
    if (text !== written) process.getBuiltinModule("fs").writeFileSync(file, (written = text));
  }, ${beatMs});`;

/** The resident set size of this process, in bytes. */
export function residentBytes(): number {
  return process.memoryUsage.rss();
}

/**
 * Starts recording in a file whether this process crashes.
 * @returns a function that stops recording and empties the file
 */
export function witnessCrash(options: WitnessOptions): () => void {
  const write = (text: string): void => {
    try {
      writeFileSync(options.file, text, { mode: fileModes.file });
    } catch {
      // A node keeps serving when its disk fails.
    }
  };
  const onExit = (code: number): void => write(options.isCrash(code) ? options.crashed : "");
  write(options.well);
  process.on("exit", onExit);
  const endThread = options.watchesHealth ? watchHealth(options) : undefined;
  return () => {
    process.off("exit", onExit);
    endThread?.();
    write("");
  };
}

function watchHealth({ file, well, crashed }: WitnessOptions): () => void {
  const missed = new Int32Array(new SharedArrayBuffer(4));
  const workerData = { file, well, crashed, missed };
  const thread = new Worker(threadCode, { eval: true, execArgv: [], workerData });
  thread.on("error", () => undefined).unref();
  const bytesMax = residentBytes() + growthBytesMax;
  const beat = setInterval(() => {
    const { used_heap_size: used, heap_size_limit: limit } = getHeapStatistics();
    const isShort = used > limit * heapShareMax || residentBytes() > bytesMax;
    Atomics.store(missed, 0, isShort ? missedBeatsMax : 0);
  }, beatMs).unref();
  return () => {
    clearInterval(beat);
    void thread.terminate();
  };
}
