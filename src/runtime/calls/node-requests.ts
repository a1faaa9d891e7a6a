/**
 * Requests that are addressed to a node rather than a key. They travel as calls of internal
 * operations, and must be safe to repeat, because a sender that gets no answer asks again.
 * Where the link between two nodes is broken, a third passes them on (`detours.ts`).
 */
import { decodeValue, encodeValue } from "../../codec/value-bytes.ts";
import { assert } from "../../model/assert.ts";
import { plainMetadata } from "../../model/call-metadata.ts";
import { LatticeError } from "../../model/error.ts";
import type { NodeId, PartitionId } from "../../model/ids.ts";
import { newestPositions, withSearched, type SeenPosition } from "../../model/log-position.ts";
import type { Value } from "../../model/value.ts";
import type { Logger, Timers } from "../../platform/platform.ts";
import { errorCodeOf } from "../../routing/retry-policy.ts";
import { replyFlags, type CallMessage } from "../../wire/messages.ts";
import type { Defects } from "../diagnostics/defects.ts";
import type { Links } from "../links/links.ts";
import { answering, type NodeRequest, type Operations, type RequestName } from "../operations.ts";
import type { Routes } from "../cluster/routes.ts";
import type { Attempts } from "./attempts.ts";
import type { Detours } from "./detours.ts";
import { failureOf, type CallUnderWay, type Origin } from "./served-call.ts";

export interface NodeRequestsOptions {
  readonly self: NodeId;
  /** Timers that are cancelled when the node stops. */
  readonly timers: Pick<Timers, "after">;
  readonly defects: Defects;
  readonly logger: Logger;
  readonly links: Pick<Links, "link" | "upLinks">;
  readonly routes: Pick<Routes, "primaryOf">;
  readonly attempts: Attempts;
  readonly operations: Operations;
  readonly detours: Pick<Detours, "nodes" | "via">;
}

/** Has a node send a request to another, and returns the encoded answer. */
const detourRequest: RequestName<readonly [NodeId, operation: string, unknown], Uint8Array> =
  "(detour)";

type AskOptions = Pick<NodeRequest, "timeoutMs"> &
  Partial<Pick<NodeRequest, "functionName" | "isWanted" | "principal" | "requester">>;

/** How often a pending request is checked for a timeout or cancellation. */
const lookMs = 250;
const probeMs = 3_000;

export class NodeRequests {
  readonly #options: NodeRequestsOptions;

  constructor(options: NodeRequestsOptions) {
    this.#options = options;
    options.operations.addAll(
      answering(detourRequest, ({ input: [node, operation, input], ...request }) =>
        this.#send(node, { ...request, operation, input }),
      ),
    );
  }

  /** The other nodes that requests can reach now, over a link or by a detour. */
  get peers(): NodeId[] {
    const { links, detours } = this.#options;
    return [...[...links.upLinks()].map(({ identity }) => identity.id), ...detours.nodes];
  }

  /** Whether a node is this one, or one of `peers`. */
  reaches(node: NodeId): boolean {
    const { self, links, detours } = this.#options;
    return node === self || links.link(node) !== undefined || detours.via(node) !== undefined;
  }

  /**
   * Sends a request to a node, possibly this one, without retrying. Rejects only with a
   * `LatticeError`.
   */
  ask<Input, Answer>(
    node: NodeId,
    operation: RequestName<Input, Answer>,
    input: NoInfer<Input>,
    { timeoutMs, functionName = "", isWanted = () => true, principal, requester }: AskOptions,
  ): Promise<Answer> {
    const request = { operation, functionName, input, timeoutMs, isWanted, principal, requester };
    if (node === this.#options.self) return this.#respond(() => request) as Promise<Answer>;
    const via = this.#options.detours.via(node);
    const answer =
      via === undefined
        ? this.#send(node, request).then(decodeValue)
        : this.#sendVia(via, node, request);
    return answer as Promise<Answer>;
  }

  /** Like `ask`, to the primary of a partition. It gives up as soon as another node leads the partition. */
  async askPrimary<Input, Answer>(
    partition: PartitionId,
    operation: RequestName<Input, Answer>,
    input: NoInfer<Input>,
    { timeoutMs }: Pick<AskOptions, "timeoutMs">,
  ): Promise<Answer> {
    const primary = this.primaryOf(partition);
    const isWanted = (): boolean => this.#options.routes.primaryOf(partition) === primary;
    return this.ask(primary, operation, input, { timeoutMs, isWanted });
  }

  /** @throws LatticeError `unavailable` if no primary of the partition is known */
  primaryOf(partition: PartitionId): NodeId {
    const primary = this.#options.routes.primaryOf(partition);
    if (primary !== "") return primary;
    throw new LatticeError("unavailable", `partition ${partition} has no primary`);
  }

  /** Sends a request without input to a node by way of another, to see whether that works. */
  probe<Answer>(node: NodeId, via: NodeId, operation: RequestName<null, Answer>): Promise<Answer> {
    const request = { operation, functionName: "", input: null, isWanted: () => true };
    return this.#sendVia(via, node, { ...request, timeoutMs: probeMs }) as Promise<Answer>;
  }

  /**
   * Sends one request to several nodes at once, by default to this one and its `peers`. Resolves with
   * their answers in that order, with `undefined` for each node that fails or does not answer.
   */
  askAll<Input, Answer>(
    operation: RequestName<Input, Answer>,
    input: NoInfer<Input>,
    options: AskOptions & { readonly nodes?: readonly NodeId[] },
  ): Promise<(Answer | undefined)[]> {
    const { nodes = [this.#options.self, ...this.peers] } = options;
    return Promise.all(
      nodes.map((node) => this.ask(node, operation, input, options).catch(() => undefined)),
    );
  }

  /** Handles an incoming node-level request, and sends the answer to `origin`. */
  serve(call: CallMessage, origin: Origin): CallUnderWay {
    const { self: node, defects } = this.#options;
    const { id, operation, functionName, timeoutMs, hop: hops } = call;
    let isOpen = true;
    const end = (answer?: Parameters<Origin["answer"]>[0]): void => {
      if (!isOpen) return;
      isOpen = false;
      origin.done(id);
      if (answer !== undefined) origin.answer(answer);
    };
    let seen: readonly SeenPosition[] | undefined;
    const noteSeen = (more: readonly SeenPosition[]): void => {
      seen = newestPositions([...(seen ?? []), ...more]);
    };
    const reply = (value: Uint8Array): void => {
      const flags = seen === undefined ? 0 : replyFlags.seen;
      const listed = seen && withSearched([], seen);
      end({ type: "reply", id, flags, copies: 0, hops, node, seen: listed, value });
    };
    const isWanted = (): boolean => isOpen;
    this.#respond(() => ({
      operation,
      functionName,
      input: decodeValue(call.input),
      timeoutMs,
      isWanted,
      principal: origin.node === "" ? origin.principal : undefined,
      requester: call.metadata.inSession ? { ...call.metadata, noteSeen } : call.metadata,
    }))
      .then(
        (value) => reply(encodeValue(value as Value)),
        (error: unknown) => end(failureOf(id, error as LatticeError, node)),
      )
      .catch((error: unknown) => defects.note(error));
    return { cancel: () => end() };
  }

  async #respond(read: () => NodeRequest): Promise<unknown> {
    try {
      const request = read();
      const operation = this.#options.operations.get(request.operation);
      assert(operation?.runsOn === "node", `${request.operation} is no request to a node`);
      return await operation.respond(request);
    } catch (error) {
      if (error instanceof LatticeError) throw error;
      this.#options.defects.note(error);
      throw new LatticeError("internal", `${this.#options.self} could not answer: see its log`);
    }
  }

  async #sendVia(via: NodeId, node: NodeId, request: NodeRequest): Promise<unknown> {
    const input = [node, request.operation, request.input];
    const answer = await this.#send(via, { ...request, operation: detourRequest, input });
    return decodeValue(decodeValue(answer) as Uint8Array);
  }

  #send(node: NodeId, request: NodeRequest): Promise<Uint8Array> {
    const { attempts, timers } = this.#options;
    return new Promise((resolve, reject) => {
      let waitedMs = 0;
      const giveUp = (): void => {
        timer.cancel();
        if (id !== undefined) attempts.cancel(id);
        reject(new LatticeError("unavailable", `${node} does not answer`));
      };
      const look = (): void => {
        waitedMs += lookMs;
        if (waitedMs < request.timeoutMs && request.isWanted()) timer = timers.after(lookMs, look);
        else giveUp();
      };
      let timer = timers.after(lookMs, look);
      const id = attempts.send(node, callOf(request), {
        answered: (answer) => {
          timer.cancel();
          if (answer.type === "reply") resolve(answer.value);
          else reject(new LatticeError(errorCodeOf(answer.code), answer.message));
        },
        linkLost: giveUp,
      });
    });
  }
}

function callOf({ operation, functionName, input, timeoutMs }: NodeRequest): CallMessage {
  return {
    type: "call",
    id: 0,
    partition: 0,
    tableId: 0,
    hop: 1,
    functionName,
    key: "",
    operation,
    metadata: plainMetadata,
    timeoutMs: Math.max(1, Math.ceil(timeoutMs)),
    received: 0,
    settled: 0,
    order: undefined,
    retry: false,
    degradedAllowed: false,
    piped: false,
    seen: undefined,
    input: encodeValue(input as Value),
  };
}
