/** A node of `dev` as the process that started it sees it. */
import type { NodeStatus } from "latticework/node";
import { ChildNode, type Ending } from "../child-node.ts";
import type { FromNode, News, Ready, Reloaded, ToNode } from "./messages.ts";

interface ProcessEvents {
  ready(ready: Ready): void;
  heard(news: News): void;
  ended(how: Ending, uptimeMs: number): void;
}

/** A reload waits so long for a node that a handler blocks: it may only be computing. */
const blockedWaitMs = 3_000;

export class NodeProcess {
  readonly #child: ChildNode<ToNode, FromNode>;
  readonly #asked = new Map<number, (answer: unknown) => void>();
  #askedCount = 0;
  #isReady = false;
  #isDrained = false;
  #isBlocked = false;
  #wasReplaced = false;

  /** @param words of the command that is the node */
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

  /** It has become ready, and has not ended. */
  get isServing(): boolean {
    return this.#isReady && this.#child.isConnected;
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
    if (this.isServing && !this.#isBlocked) this.#child.send({ type: "leave" });
    else this.kill();
  }

  kill(): void {
    this.#child.kill();
  }

  /** Undefined unless it serves until it has answered. */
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
