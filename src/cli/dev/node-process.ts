/** A node of `dev` as the process that started it sees it. */
import { fork, type ChildProcess } from "node:child_process";
import type { NodeStatus } from "latticework/node";
import type { FromNode, News, Ready, Reloaded, ToNode } from "./messages.ts";

/** The exit code, or the name of a signal. */
export type Ending = number | string;

/** A reload waits so long for a node that a handler blocks: it may only be computing. */
const blockedWaitMs = 3_000;

export class NodeProcess {
  readonly #child: ChildProcess;
  /** Undefined if it ended before; it has then said why. */
  readonly ready: Promise<Ready | undefined>;
  readonly ended: Promise<Ending>;
  readonly #asked = new Map<number, (answer: unknown) => void>();
  #askedCount = 0;
  #isReady = false;
  #isDrained = false;
  #isBlocked = false;
  #wasReplaced = false;

  /** @param words of the command that is the node */
  constructor(words: readonly string[], heard: (news: News) => void) {
    this.#child = fork(process.argv[1]!, words);
    this.ended = new Promise((resolve) => {
      // Unlike `exit`, this comes after its last message.
      this.#child.once("close", (code, signal) => {
        resolve(code ?? signal ?? 1);
        for (const answered of this.#asked.values()) answered(undefined);
      });
    });
    // It could not be started, or has died while a message was on its way: `close` follows.
    this.#child.on("error", () => undefined);
    this.ready = new Promise((resolve) => {
      this.#child.on("message", (message: FromNode) => {
        if (message.type === "ready") {
          this.#isReady = true;
          resolve(message);
        } else if (message.type === "answer") this.#asked.get(message.id)?.(message.answer);
        else if (message.type === "drained") this.#isDrained = true;
        else {
          if (message.type === "stall") this.#isBlocked = message.stall.phase !== "ended";
          heard(message);
        }
      });
      void this.ended.then(() => {
        resolve(undefined);
      });
    });
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  /** It has become ready, and has not ended. */
  get isServing(): boolean {
    return this.#isReady && this.#child.connected;
  }

  /** An operator has told it to stop. */
  get isDrained(): boolean {
    return this.#isDrained;
  }

  /** It was killed because it could not reload. */
  get wasReplaced(): boolean {
    return this.#wasReplaced;
  }

  /** Kills a node that stays blocked, so that its next process loads the files. */
  async reload(): Promise<Reloaded | undefined> {
    const look = setInterval(() => {
      if (!this.#isBlocked) return;
      this.#wasReplaced = true;
      this.kill();
    }, blockedWaitMs);
    const answer = await this.#ask<Reloaded>("reload");
    clearInterval(look);
    return answer;
  }

  status(): Promise<NodeStatus | undefined> {
    return this.#ask("status");
  }

  /** Hands over and ends; at once if it is still starting or is blocked, and so cannot hand over. */
  leave(): void {
    if (this.isServing && !this.#isBlocked) this.#child.send({ type: "leave" } satisfies ToNode);
    else this.kill();
  }

  kill(): void {
    this.#child.kill("SIGKILL");
  }

  /** Undefined unless it serves until it has answered. */
  async #ask<A>(type: "reload" | "status"): Promise<A | undefined> {
    if (!this.isServing) return undefined;
    const id = this.#askedCount++;
    const answer = await new Promise((resolve) => {
      this.#asked.set(id, resolve);
      this.#child.send({ type, id } satisfies ToNode);
    });
    this.#asked.delete(id);
    return answer as A | undefined;
  }
}
