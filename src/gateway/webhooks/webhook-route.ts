/**
 * The route `/webhooks/{name}`, which needs no token. It reads the whole request, and then runs the
 * webhook like a handler (`webhook-turn.ts`).
 */
import { quote } from "../../definition/checks/known-names.ts";
import { webhookOf, type ReceivedWebhookRequest } from "../../definition/webhook.ts";
import { LatticeError } from "../../model/error.ts";
import { webhookPrefix } from "../../model/principal.ts";
import { limits } from "../../model/limits.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { textOf } from "../../platform/text.ts";
import { RefusalLog } from "../../runtime/links/refusal-log.ts";
import type { HttpAnswer, HttpHeaders } from "../../transport/http.ts";
import { checkMethod, type RoutedRequest } from "../router.ts";
import { runWebhook, senderHeader } from "./run-webhook.ts";
import { runInTurn } from "./webhook-turn.ts";

export class WebhookRoute {
  /** The total size of the bodies of all unanswered webhook requests. */
  #heldBytes = 0;
  #refusals: RefusalLog | undefined;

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
      return await this.#run(node, name, {
        method,
        target: http.originalTarget,
        headers: joinedHeaders(http.headers),
        query: new URLSearchParams(query),
        // The libraries of several providers refuse a plain Uint8Array.
        body: Buffer.from(body),
        text: textOf(body, { isLenient: true }),
      });
    } finally {
      this.#heldBytes -= ownBytes;
    }
  }

  #run(node: LatticeNode, name: string, request: ReceivedWebhookRequest): Promise<HttpAnswer> {
    const { clock, logger } = node.parts.foundation.platform;
    const refusals = (this.#refusals ??= new RefusalLog(clock, logger));
    return runInTurn(node, {
      functionName: name,
      principal: webhookPrefix + name,
      traceparent: request.headers["traceparent"] ?? "",
      body: request.body,
      run: (definition, context) =>
        runWebhook(webhookOf(definition)!, request, { node, context, refusals }),
    });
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
function methodOf(request: RoutedRequest): ReceivedWebhookRequest["method"] {
  const { method, headers } = request.http;
  if (method === "OPTIONS" && senderHeader in headers) return method;
  checkMethod(request, "GET", "POST");
  return method === "POST" ? "POST" : "GET";
}

function joinedHeaders(headers: HttpHeaders): ReceivedWebhookRequest["headers"] {
  const all = Object.entries(headers);
  return Object.fromEntries(all.map(([name, value = ""]) => [name, [value].flat().join(", ")]));
}

function tooManyBodies(): LatticeError {
  const held = `${limits.webhookBodiesBytesMax} bytes of requests to webhooks`;
  return new LatticeError("overloaded", `this node holds ${held} already: try again`);
}
