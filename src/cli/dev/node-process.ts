/** A node of `dev` as the process that started it sees it. */
import { fork, type ChildProcess } from "node:child_process";
import type { NodeStatus } from "latticework/node";
import type { FromNode, Ready, Reloaded, Status, ToNode } from "./messages.ts";

export class NodeProcess {
  readonly #child: ChildProcess;
  /** Undefined if it ended before; it has then said why. */
  readonly ready: Promise<Ready | undefined>;
  /** How it ended: the exit code, or the name of a signal. */
  readonly ended: Promise<number | string>;
  #answered: ((answer: FromNode | undefined) => void) | undefined;

  /** @param words of the command that is the node */
  constructor(words: readonly string[]) {
    this.#child = fork(process.argv[1]!, words);
    this.ended = new Promise((resolve) => {
      this.#child.once("exit", (code, signal) => {
        resolve(code ?? signal ?? 1);
        this.#answered?.(undefined);
      });
    });
    this.ready = new Promise((resolve) => {
      this.#child.on("message", (message: FromNode) => {
        if (message.type === "ready") resolve(message);
        else this.#answered?.(message);
      });
      void this.ended.then(() => {
        resolve(undefined);
      });
    });
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  get isRunning(): boolean {
    return this.#child.connected;
  }

  reload(): Promise<Reloaded | undefined> {
    return this.#ask<Reloaded>("reload");
  }

  async status(): Promise<NodeStatus | undefined> {
    return (await this.#ask<Status>("status"))?.status;
  }

  /** Hands over and ends. */
  leave(): void {
    this.#send("leave");
  }

  kill(): void {
    this.#child.kill("SIGKILL");
  }

  /** Ask again only when it has answered. Undefined if it ended meanwhile. */
  #ask<A extends FromNode>(type: ToNode["type"]): Promise<A | undefined> {
    return new Promise((resolve) => {
      this.#answered = resolve as (answer: FromNode | undefined) => void;
      this.#send(type);
    });
  }

  #send(type: ToNode["type"]): void {
    if (this.#child.connected) this.#child.send({ type } satisfies ToNode);
    else this.#answered?.(undefined);
  }
}
