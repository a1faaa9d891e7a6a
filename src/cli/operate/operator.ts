/** Asks nodes what operators want to know, over HTTP on their own port (`/admin/…`). */
import { LatticeError, type ErrorCode } from "latticework";
import type { MemberState, NodeStatus } from "latticework/node";
import type { Views } from "../../views/views.ts";
import { tokenFromEnvironment } from "../credentials.ts";
import { addressesOf } from "../connected.ts";
import type { Invocation } from "../verb.ts";

/** A node that does not answer for so long is not waited for. */
const answerTimeoutMs = 5_000;

/** Whole states are read and written in pieces, and views wait for other nodes: that takes longer. */
const workTimeoutMs = 60_000;
/** An answer that stops for so long is given up. */
const silenceMsMax = 20_000;

interface Sending {
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  readonly body?: string;
}

interface Problem {
  readonly code: ErrorCode;
  readonly detail: string;
}

/** One node that answers. */
export class Operator {
  /** `ws://host:port` */
  readonly address: string;

  constructor(address: string) {
    this.address = address;
  }

  /**
   * The first node of `--node` that answers.
   * @throws LatticeError `unavailable` with what each address said
   */
  static async reach({ options }: Invocation): Promise<Operator> {
    const failures: string[] = [];
    for (const address of addressesOf(options["node"])) {
      const operator = new Operator(address);
      try {
        await operator.get("status");
        return operator;
      } catch (error) {
        if (!(error instanceof LatticeError) || error.code !== "unavailable") throw error;
        failures.push(error.message);
      }
    }
    throw new LatticeError("unavailable", failures.join("; "));
  }

  /** @param page what comes after `/admin/` */
  async get<T>(page: string): Promise<T> {
    return (await (await this.#fetch("GET", page, { timeoutMs: answerTimeoutMs })).json()) as T;
  }

  async post<T>(page: string): Promise<T> {
    return (await (await this.#fetch("POST", page, { timeoutMs: answerTimeoutMs })).json()) as T;
  }

  /** What this node finds out about the whole cluster. */
  async view<N extends keyof Views>(name: N, ...words: readonly string[]): Promise<Views[N]> {
    const page = [name, ...words].map(encodeURIComponent).join("/");
    const answer = await this.#fetch("GET", page, { timeoutMs: workTimeoutMs });
    return (await answer.json()) as Views[N];
  }

  status(): Promise<NodeStatus> {
    return this.get<NodeStatus>("status");
  }

  /** The objects of an event stream, until it ends or `signal` aborts it. */
  async *stream<T>(page: string, signal: AbortSignal): AsyncIterable<T> {
    const { body } = await this.#fetch("GET", page, { signal });
    if (body === null) return;
    let rest = "";
    for await (const text of body.pipeThrough(new TextDecoderStream())) {
      const lines = (rest + text).split("\n");
      rest = lines.pop() ?? "";
      for (const line of lines) {
        if (line.startsWith("data: ")) yield JSON.parse(line.slice("data: ".length)) as T;
      }
    }
  }

  /** The bytes of a long answer as they come. @throws LatticeError `unavailable` if no more do */
  async *read(page: string): AsyncIterable<Uint8Array> {
    const silence = new AbortController();
    let isReaderBusy = false;
    const timer = setTimeout(() => {
      if (isReaderBusy) timer.refresh();
      else silence.abort();
    }, silenceMsMax);
    try {
      const { body } = await this.#fetch("GET", page, { signal: silence.signal });
      for await (const bytes of (body ?? []) as AsyncIterable<Uint8Array>) {
        isReaderBusy = true;
        yield bytes;
        isReaderBusy = false;
        timer.refresh();
      }
    } catch (error) {
      throw error instanceof LatticeError ? error : this.#unreachable(error);
    } finally {
      clearTimeout(timer);
    }
  }

  /** Sends a text that takes a while to be worked on. */
  async send<T>(page: string, body: string): Promise<T> {
    const answer = await this.#fetch("POST", page, { timeoutMs: workTimeoutMs, body });
    return (await answer.json()) as T;
  }

  async #fetch(
    method: string,
    page: string,
    { timeoutMs, signal, body }: Sending = {},
  ): Promise<Response> {
    // `ws:` becomes `http:`, and `wss:` `https:`.
    const url = `${this.address.replace(/^ws/, "http")}/admin/${page}`;
    const until = timeoutMs === undefined ? signal : AbortSignal.timeout(timeoutMs);
    const token = tokenFromEnvironment();
    const response = await fetch(url, {
      method,
      headers: token === undefined ? {} : { authorization: `Bearer ${token}` },
      ...(body === undefined ? {} : { body }),
      ...(until === undefined ? {} : { signal: until }),
    }).catch((error: unknown) => {
      if (signal?.aborted === true) throw error;
      throw this.#unreachable(error);
    });
    if (response.ok) return response;
    const problem = (await response.json().catch(() => undefined)) as Problem | undefined;
    if (problem?.code !== undefined) throw new LatticeError(problem.code, problem.detail);
    throw new LatticeError("unavailable", `${this.address} answered ${String(response.status)}`);
  }

  #unreachable(error: unknown): LatticeError {
    const { cause } = error as { readonly cause?: NodeJS.ErrnoException };
    const why = cause?.code ?? (error instanceof Error ? error.message : String(error));
    return new LatticeError(
      "unavailable",
      `no node answers at ${this.address} (${why}): start one there, or name another (--node)`,
    );
  }
}

/** A member of the cluster, and what it says of itself. */
export interface AskedNode {
  readonly member: MemberState;
  /** Undefined if it does not answer. */
  readonly status: NodeStatus | undefined;
}

/** All nodes that `operator` knows and that have not left, each asked by itself. */
export async function allNodes(operator: Operator): Promise<readonly AskedNode[]> {
  const { members } = await operator.status();
  const present = members.filter(({ status }) => status !== "left" && status !== "gone");
  return Promise.all(
    present.map(async (member) => {
      if (member.status === "dead") return { member, status: undefined };
      const status = await new Operator(member.address).status().catch(() => undefined);
      return { member, status };
    }),
  );
}
