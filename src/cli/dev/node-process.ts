/** The handle through which `dev` controls one node's process. */
import type { NodeStatus } from "latticework/node";
import { ChildNode, type Ending } from "../child-node.ts";
import type { FromNode, News, Ready, Reloaded, ToNode } from "./messages.ts";

interface ProcessEvents {
  ready(ready: Ready): void;
  heard(news: News): void;
  ended(how: Ending, uptimeMs: number): void;
}

/**
 * How long a reload waits before killing a blocked node. The wait lets a handler finish if it is
 * slow rather than stuck.
 */
const blockedWaitMs = 3_000;

export class NodeProcess {
  readonly #child: ChildNode<ToNode, FromNode>;
  readonly #asked = new Map<number, (answer: unknown) => void>();
  #askedCount = 0;
  #isReady = false;
  #isDrained = false;
  #isBlocked = false;
  #wasReplaced = false;

  /** @param words the node's command-line arguments */
  constructor(words: readonly string[], events: ProcessEvents) {
    this.#child = new ChildNode(words, {
      message: (message) => {
        if (message.type === "ready") {
          this.#isReady = true;
          events.ready(message);
        } else if (message.type === "answer") this.#asked.get(message.id)?.(message.answer);
        else if (message.type === "drained") this.#isDrained = true;
        else {
          if (message.type === "stall") this.#isBlocked = message.stall.phase !== "ended";
          events.heard(message);
        }
      },
      ended: (how, uptimeMs) => {
        for (const answered of this.#asked.values()) answered(undefined);
        events.ended(how, uptimeMs);
      },
    });
  }

  get pid(): number {
    return this.#child.pid;
  }

  /** Whether the node has become ready and has not ended. */
  get isServing(): boolean {
    return this.#isReady && this.#child.isConnected;
  }

  /** Whether an operator has drained the node. */
  get isDrained(): boolean {
    return this.#isDrained;
  }

  /** Whether the process was killed because it could not reload. */
  get wasReplaced(): boolean {
    return this.#wasReplaced;
  }

  /**
   * Asks the node to reload. A node that stays blocked is killed, so that its next process loads
   * the files.
   */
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

  /**
   * Asks the node to hand over its partitions and exit. A node that is starting or blocked cannot
   * do that, so it is killed instead.
   */
  leave(): void {
    if (this.isServing && !this.#isBlocked) this.#child.send({ type: "leave" });
    else this.kill();
  }

  kill(): void {
    this.#child.kill();
  }

  /**
   * Sends the node a request. Resolves with `undefined` if the node is not serving or ends before
   * answering.
   */
  async #ask<A>(type: "reload" | "status"): Promise<A | undefined> {
    if (!this.isServing) return undefined;
    const id = this.#askedCount++;
    const answer = await new Promise((resolve) => {
      this.#asked.set(id, resolve);
      this.#child.send({ type, id });
    });
    this.#asked.delete(id);
    return answer as A | undefined;
  }
}
