/** An HTTP client for the admin API (`/admin/…`) that each node serves on its port. */
import { setTimeout as pause } from "node:timers/promises";
import { LatticeError, type ErrorCode } from "latticework";
import type { MemberState, NodeStatus } from "latticework/node";
import { protocol, version } from "../../model/version.ts";
import { withoutLogin } from "../../model/address-login.ts";
import { clockHeader, instantText } from "../../views/bucket-views.ts";
import type { Views } from "../../views/views.ts";
import { entrancesOf, restartWaitMs } from "../addresses.ts";
import { fetchFromNode } from "../credentials.ts";
import type { Invocation } from "../verb.ts";

/** The timeout for requests that a node can answer at once. */
const answerTimeoutMs = 5_000;

/** The timeout for slow requests, such as imports and views that wait for other nodes. */
const workTimeoutMs = 60_000;
/** A streamed response is aborted if no bytes arrive for this long. */
const silenceMsMax = 20_000;
const restartLookMs = 200;

interface Sending {
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  readonly body?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

interface Problem {
  readonly code: ErrorCode;
  readonly detail: string;
  readonly data?: unknown;
}

/** A client for one node's `/admin` HTTP API. */
export class Operator {
  #address: string;
  /** Finds the address of another node of the same cluster. */
  #findOther: (() => Promise<string>) | undefined;

  constructor(address: string) {
    this.#address = address;
  }

  /** The node's address, such as `ws://host:port`. It may be printed, as it has no login. */
  get address(): string {
    return withoutLogin(this.#address);
  }

  /** Returns a client for the same node that never turns to another. */
  pinned(): Operator {
    return new Operator(this.#address);
  }

  /**
   * Finds the first node of `--node` that answers. If that node dies, reads go to the next one.
   * @param timeoutMs how long to wait for each node's first answer
   * @throws LatticeError `unavailable` with the failure of each address
   */
  static async reach(invocation: Invocation, timeoutMs = answerTimeoutMs): Promise<Operator> {
    const { address, cluster } = await firstToAnswer(invocation, timeoutMs);
    const operator = new Operator(address);
    operator.#findOther = async () => (await firstToAnswer(invocation, timeoutMs, cluster)).address;
    return operator;
  }

  /**
   * Sends a GET request to the node's admin API and returns the parsed response.
   * @param page the path after `/admin/`
   */
  get<T>(page: string): Promise<T> {
    return this.#ask(page, answerTimeoutMs);
  }

  post<T>(page: string): Promise<T> {
    return this.#json("POST", page, { timeoutMs: answerTimeoutMs });
  }

  /** Fetches a view of the whole cluster, which the node gathers from its peers. */
  view<N extends keyof Views>(name: N, ...words: readonly string[]): Promise<Views[N]> {
    return this.gather([name, ...words].map(encodeURIComponent).join("/"));
  }

  /** Like `get`, but leaves the node time to wait for peers that do not answer. */
  gather<T>(page: string): Promise<T> {
    return this.#ask(page, workTimeoutMs);
  }

  status(timeoutMs = answerTimeoutMs): Promise<NodeStatus> {
    return this.#ask("status", timeoutMs);
  }

  /**
   * Yields the objects of the event stream at `/admin/<page>`, until `signal` aborts, or the stream
   * ends and there is no other node to switch to.
   * @throws LatticeError `unavailable` if the stream breaks and no other node answers
   */
  async *stream<T>(page: string, signal: AbortSignal): AsyncIterable<T> {
    for (;;) {
      let isBroken = false;
      try {
        yield* this.#objectsOf<T>(await this.#fetch("GET", page, { signal }));
      } catch (error) {
        if (signal.aborted || (error instanceof LatticeError && !isUnavailable(error))) throw error;
        if (this.#findOther === undefined) throw this.#unreachable(error);
        isBroken = true;
      }
      if (this.#findOther === undefined) return;
      try {
        await pause(restartLookMs, undefined, { signal });
        this.#address = await this.#findOther();
      } catch (error) {
        if (isBroken) throw error;
        return;
      }
    }
  }

  /** Posts a request, and yields the events in which the node reports its progress. */
  async *perform<T>(page: string, sending?: Sending): AsyncIterable<T> {
    try {
      yield* this.#objectsOf<T>(await this.#fetch("POST", page, sending));
    } catch (error) {
      throw error instanceof LatticeError ? error : this.#unreachable(error);
    }
  }

  async *#objectsOf<T>({ body }: Response): AsyncIterable<T> {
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

  /**
   * Streams the bytes of a long response.
   * @throws LatticeError `unavailable` if the stream stalls or breaks
   */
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

  /**
   * Posts a request that may take the node a while.
   * @param limit a timeout in milliseconds, or a signal that aborts the request
   */
  send<T>(page: string, body: string, limit: number | AbortSignal = workTimeoutMs): Promise<T> {
    const until = typeof limit === "number" ? { timeoutMs: limit } : { signal: limit };
    return this.#json("POST", page, { ...until, body });
  }

  /** Posts a request with further headers. */
  postWith<T>(
    page: string,
    headers: Readonly<Record<string, string>>,
    timeoutMs = answerTimeoutMs,
  ): Promise<T> {
    return this.#json("POST", page, { headers, ...(timeoutMs < Infinity && { timeoutMs }) });
  }

  /** Makes a GET request, and repeats it at another node if this one is unavailable. */
  async #ask<T>(page: string, timeoutMs: number): Promise<T> {
    try {
      return await this.#json<T>("GET", page, { timeoutMs });
    } catch (error) {
      if (this.#findOther === undefined || !isUnavailable(error)) throw error;
      this.#address = await this.#findOther();
      return this.#json("GET", page, { timeoutMs });
    }
  }

  async #json<T>(method: string, page: string, sending: Sending): Promise<T> {
    const response = await this.#fetch(method, page, sending);
    try {
      return (await response.json()) as T;
    } catch (error) {
      // The node died in the middle of its answer, or this is some other server.
      throw this.#unreachable(error instanceof SyntaxError ? "the answer is not JSON" : error);
    }
  }

  async #fetch(
    method: string,
    page: string,
    { timeoutMs, signal, body, headers }: Sending = {},
  ): Promise<Response> {
    const until = timeoutMs === undefined ? signal : AbortSignal.timeout(timeoutMs);
    const response = await fetchFromNode(this.#address, `admin/${page}`, {
      method,
      headers: { ...headers, [clockHeader]: instantText(Date.now()) },
      ...(body === undefined ? {} : { body }),
      ...(until === undefined ? {} : { signal: until }),
    }).catch((error: unknown) => {
      if (signal?.aborted === true) throw error;
      throw this.#unreachable(error);
    });
    if (response.ok) return response;
    const problem = (await response.json().catch(() => undefined)) as Problem | undefined;
    // A proxy's own answer may be JSON with a `code` too.
    if (typeof problem?.code === "string" && typeof problem.detail === "string")
      throw new LatticeError(problem.code, problem.detail, { data: problem.data });
    throw new LatticeError("unavailable", `${this.address} answered ${response.status}`);
  }

  #unreachable(error: unknown): LatticeError {
    const { cause } = error as { readonly cause?: NodeJS.ErrnoException };
    if (cause?.code === "CERT_HAS_EXPIRED") {
      return new LatticeError(
        "unavailable",
        `the TLS certificate of ${this.address}, or one of its chain, has expired: renew it, or name another node (--node)`,
      );
    }
    const why = cause?.code ?? (error instanceof Error ? error.message : String(error));
    return new LatticeError(
      "unavailable",
      `no node answers at ${this.address} (${why}): start one there, or name another (--node)`,
    );
  }
}

function isUnavailable(error: unknown): error is LatticeError {
  return error instanceof LatticeError && error.code === "unavailable";
}

/**
 * Finds the first node of `--node` that answers.
 * @param cluster if given, nodes of other clusters are skipped
 */
async function firstToAnswer(
  invocation: Invocation,
  timeoutMs: number,
  cluster?: string,
): Promise<{ readonly address: string; readonly cluster: string }> {
  const until = performance.now() + restartWaitMs;
  for (;;) {
    const { addresses, areRestarted } = entrancesOf(invocation);
    const failures: string[] = [];
    for (const address of addresses) {
      try {
        const status = await new Operator(address).status(timeoutMs);
        checkProtocol(address, status);
        const found = status.cluster;
        if (found === (cluster ?? found)) return { address, cluster: found };
        failures.push(`${withoutLogin(address)} belongs to another cluster, "${found}"`);
      } catch (error) {
        if (!isUnavailable(error)) throw error;
        failures.push(error.message);
      }
    }
    if (!areRestarted || performance.now() > until) {
      throw new LatticeError("unavailable", failures.join("; "));
    }
    await pause(restartLookMs);
  }
}

/** @throws LatticeError `incompatible` unless the node's routes are those that this command knows */
function checkProtocol(address: string, status: NodeStatus): void {
  if (status.protocol === protocol) return;
  throw new LatticeError(
    "incompatible",
    `${withoutLogin(address)} runs latticework ${status.version}, which this command of ${version} ` +
      `cannot operate: use npx latticework@${status.version}, or upgrade the nodes`,
  );
}

/** A node that this machine can talk to. */
export interface ReachedNode {
  readonly operator: Operator;
  readonly status: NodeStatus;
}

/** A cluster as one of its nodes knows it. */
export interface AllNodes {
  /** The status of the node that was asked. */
  readonly status: NodeStatus;
  /** The cluster members that have not left. `reached` is `undefined` for unreachable ones. */
  readonly nodes: readonly {
    readonly member: MemberState;
    readonly reached: ReachedNode | undefined;
  }[];
}

/**
 * Fetches the status of each member that `entry` knows.
 * @param timeoutMs how long to wait for each member
 */
export async function allNodes(entry: Operator, timeoutMs = answerTimeoutMs): Promise<AllNodes> {
  const status = await entry.status();
  const self = { operator: entry.pinned(), status };
  const present = status.members.filter(({ status }) => status !== "left" && status !== "gone");
  const nodes = present.map(async (member) => {
    const isSelf = member.id === status.node;
    if (isSelf && member.address === entry.address) return { member, reached: self };
    const reached = await reachMember(member, status.cluster, timeoutMs);
    return { member, reached: reached ?? (isSelf ? self : undefined) };
  });
  return { status, nodes: await Promise.all(nodes) };
}

/**
 * Contacts a member, and returns `undefined` unless exactly that process answers. Through a tunnel,
 * its address may lead to another node, even one with the same id and cluster name.
 */
async function reachMember(
  member: MemberState,
  cluster: string,
  timeoutMs: number,
): Promise<ReachedNode | undefined> {
  if (member.status === "dead") return undefined;
  const operator = new Operator(member.address);
  const status = await operator.status(timeoutMs).catch(() => undefined);
  const isSame =
    status?.cluster === cluster && status.node === member.id && status.boot === member.boot;
  return isSame ? { operator, status } : undefined;
}
