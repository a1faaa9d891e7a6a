/** Gives processes half of the time, by stopping and continuing them in turn. That needs no privileges. */
import { Worker } from "node:worker_threads";

const periodMs = 20;

/** It runs on a thread of its own, so that a busy caller does not stretch the stops. */
const program = `
const { pids, periodMs, isOver } = require("node:worker_threads").workerData;
const signal = (pid, name) => {
  try { process.kill(pid, name); } catch { /* The process has been killed. */ }
};
for (let turn = 0; Atomics.wait(isOver, 0, 0, periodMs / 2) === "timed-out"; turn++)
  pids.forEach((pid, at) => signal(pid, (at + turn) % 2 === 0 ? "SIGSTOP" : "SIGCONT"));
for (const pid of pids) signal(pid, "SIGCONT");
`;

export function throttleToHalf(pids: readonly number[]): AsyncDisposable {
  const isOver = new Int32Array(new SharedArrayBuffer(4));
  const workerData = { pids, periodMs, isOver };
  const worker = new Worker(program, { eval: true, workerData, execArgv: [] });
  const ended = new Promise((resolve) => worker.once("exit", resolve));
  return {
    async [Symbol.asyncDispose]() {
      Atomics.store(isOver, 0, 1);
      Atomics.notify(isOver, 0);
      await ended;
    },
  };
}
