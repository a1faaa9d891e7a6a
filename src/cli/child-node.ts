/** The child processes in which `dev` and `start --scale` run their nodes. Each command has its own restart policy. */
import { fork, type ChildProcess, type Serializable } from "node:child_process";
import { randomBytes } from "node:crypto";
import { linkSecretOption, type WithLinkSecret } from "../model/link-secret.ts";

/** Passes the secret in the environment, because every account can read a process's arguments. */
const secretVariable = "LATTICEWORK_LINK_SECRET";
/** The secret with which the children of this process link, if they have `auth` and no other. */
const linkSecret = randomBytes(32).toString("base64url");

/** Returns the option that lets a child link to its siblings, and hides it from the user's code. */
export function takeLinkSecret(): WithLinkSecret {
  const secret = process.env[secretVariable];
  Reflect.deleteProperty(process.env, secretVariable);
  return { [linkSecretOption]: secret };
}

/** How a process ended: its exit code, or the name of a signal. */
export type Ending = number | string;

/**
 * The state that a supervising command keeps for one of its nodes. It outlasts restarts of the
 * node's process.
 */
export interface NodeSlot<Process, Ready> {
  /** The node's current process, or `undefined` while none is running. */
  process: Process | undefined;
  /** What the node reported when it began to serve. */
  ready: Ready | undefined;
  /** The number of consecutive processes that ended soon after they started. */
  crashCount: number;
}

export const emptySlot = { process: undefined, ready: undefined, crashCount: 0 } as const;

export function hasProcess(slot: NodeSlot<unknown, unknown>): boolean {
  return slot.process !== undefined;
}

interface ChildEvents<FromNode> {
  message(message: FromNode): void;
  /** Called once when the process has ended, after its last message. */
  ended(how: Ending, uptimeMs: number): void;
}

/** A child process that runs this program as a node, and exchanges messages with it by IPC. */
export class ChildNode<ToNode extends Serializable, FromNode> {
  readonly #child: ChildProcess;

  /** @param words the child's command-line arguments */
  constructor(words: readonly string[], events: ChildEvents<FromNode>) {
    this.#child = fork(process.argv[1]!, words, {
      env: { ...process.env, [secretVariable]: linkSecret },
    });
    const startedAt = performance.now();
    // A failure to start the child, or to send to one that has died, is followed by `close`.
    this.#child.on("error", () => undefined);
    this.#child.on("message", (message) => events.message(message as FromNode));
    // Unlike `exit`, `close` comes after the child's last message.
    this.#child.once("close", (code, signal) => {
      events.ended(code ?? signal ?? 1, performance.now() - startedAt);
    });
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  get isConnected(): boolean {
    return this.#child.connected;
  }

  /** Sends a message to the child, or drops it if the child has disconnected. */
  send(message: ToNode): void {
    if (this.#child.connected) this.#child.send(message);
  }

  kill(): void {
    this.#child.kill("SIGKILL");
  }
}
