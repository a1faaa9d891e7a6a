/**
 * The route `/webhooks/{name}`, the only way to run users' code without a token. It reads the
 * request and runs it like a handler call on this node (`webhook-turn.ts`), so the usual deadline,
 * limits, metrics and tracing apply.
 */
import { decodeValue, encodeValue } from "../../codec/value-bytes.ts";
import { quote } from "../../definition/checks/known-names.ts";
import { webhookOf } from "../../definition/webhook.ts";
import { plainMetadata } from "../../model/call-metadata.ts";
import { LatticeError } from "../../model/error.ts";
import { webhookPrefix } from "../../model/principal.ts";
import { limits } from "../../model/limits.ts";
import { readTraceparent } from "../../model/traceparent.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import type { TurnOutcome } from "../../runtime/turns/ports.ts";
import type { HttpAnswer, HttpHeaders } from "../../transport/http.ts";
import { checkMethod, type RoutedRequest } from "../router.ts";
import { senderHeader, webhookOperation, webhookTurn, type Delivery } from "./webhook-turn.ts";

/**
 * The placeholder key under which webhooks run. The runtime needs a key for every handler run,
 * although a webhook stores nothing.
 */
const key = "webhook";

export class WebhookRoute {
  /** The total size of the bodies of all unanswered webhook requests. */
  #heldBytes = 0;

  open(node: LatticeNode): void {
    node.parts.hooks.operations.add(webhookOperation, webhookTurn(node));
  }

  async answer(node: LatticeNode, request: RoutedRequest): Promise<HttpAnswer> {
    const name = webhookNameIn(node, request.path);
    const method = methodOf(request);
    const { http, query } = request;
    let ownBytes = 0;
    try {
      // Bytes are counted as they arrive, because anyone can claim a large `Content-Length`.
      const body = await http.readBody(limits.clientPayloadBytesMax, (byteCount) => {
        if (this.#heldBytes + byteCount > limits.webhookBodiesBytesMax) throw tooManyBodies();
        this.#heldBytes += byteCount;
        ownBytes += byteCount;
      });
      const target = http.originalTarget;
      const headers = joinedHeaders(http.headers);
      return answerOf(await submit(node, name, { method, target, headers, query, body }));
    } finally {
      this.#heldBytes -= ownBytes;
    }
  }
}

export function hasWebhook({ registry }: LatticeNode, name: string): boolean {
  return registry.has(name) && webhookOf(registry.find(name).definition) !== undefined;
}

/**
 * Returns the name of the webhook in a path.
 * @throws LatticeError `not_found`, which reveals nothing about the node's functions
 */
function webhookNameIn(node: LatticeNode, path: readonly string[]): string {
  const name = path.join("/").replace(/\/$/, "");
  if (hasWebhook(node, name)) return name;
  const advice = "add the result of defineWebhook({ … }) to `functions` under that name";
  throw new LatticeError("not_found", `there is no webhook ${quote(name)}: ${advice}`);
}

/**
 * Returns the method of a webhook request. `OPTIONS` is allowed only for the CloudEvents handshake.
 * @throws HttpProblem 405
 */
function methodOf(request: RoutedRequest): Delivery["method"] {
  const { method, headers } = request.http;
  if (method === "OPTIONS" && senderHeader in headers) return method;
  checkMethod(request, "GET", "POST");
  return method === "POST" ? "POST" : "GET";
}

function submit({ parts }: LatticeNode, name: string, delivery: Delivery): Promise<TurnOutcome> {
  const traceparent = delivery.headers.find(([header]) => header === "traceparent")?.[1];
  const trace = readTraceparent(traceparent ?? "") ?? "";
  return new Promise((settle) => {
    parts.turns.submitOwn({
      address: parts.addresses.of(name, key),
      operation: webhookOperation,
      input: encodeValue({ ...delivery }),
      metadata: { ...plainMetadata, principal: webhookPrefix + name, trace },
      settle,
    });
  });
}

function answerOf(outcome: TurnOutcome): HttpAnswer {
  if (outcome.type === "ok") return decodeValue(outcome.value) as unknown as HttpAnswer;
  if (outcome.type === "failed") throw outcome.error;
  throw new LatticeError("unavailable", "this node cannot run the webhook now: try again");
}

function joinedHeaders(headers: HttpHeaders): Delivery["headers"] {
  return Object.entries(headers).map(([name, value = ""]) => [name, [value].flat().join(", ")]);
}

function tooManyBodies(): LatticeError {
  const held = `${limits.webhookBodiesBytesMax} bytes of requests to webhooks`;
  return new LatticeError("overloaded", `this node holds ${held} already: try again`);
}
