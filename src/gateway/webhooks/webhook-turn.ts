/**
 * Processes one webhook request as a stateless turn: runs `verify`, then `handle`, then builds the
 * response.
 */
import { webhookOf, type Webhook, type ReceivedWebhookRequest } from "../../definition/webhook.ts";
import { DataError } from "../../model/data-error.ts";
import { LatticeError } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import { shown } from "../../model/shown.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { textOf } from "../../platform/text.ts";
import { TurnContext } from "../../runtime/context/turn-context.ts";
import { RefusalLog } from "../../runtime/links/refusal-log.ts";
import type { TurnOperation } from "../../runtime/operations.ts";
import { messageOf } from "../../runtime/turns/turn-failures.ts";
import type { HttpAnswer } from "../../transport/http.ts";
import { WebhookCaller } from "./webhook-caller.ts";

export const webhookOperation = "(webhook)";
/** The header in which a sender of CloudEvents names itself. */
export const senderHeader = "webhook-request-origin";

/** A webhook's HTTP request as plain data, so that it can be passed as the input of a call. */
export interface Delivery extends Pick<ReceivedWebhookRequest, "method" | "target"> {
  /** The headers as pairs rather than an object, because their names are untrusted. */
  readonly headers: readonly (readonly [string, string])[];
  readonly query: string;
  readonly body: Uint8Array;
}

/**
 * Headers that are dropped from the `Response` that a webhook returns. If the webhook got it from
 * `fetch`, they describe the upstream transfer and would be wrong for this node's response.
 */
const ofTransfer = ["connection", "content-encoding", "content-length", "transfer-encoding"];

export function webhookTurn(node: LatticeNode): TurnOperation {
  const { clock, logger } = node.parts.foundation.platform;
  const refusals = new RefusalLog(clock, logger);
  const run = async (webhook: Webhook, context: TurnContext, delivery: Delivery) => {
    const turn = TurnContext.turnOf(context);
    const name = turn.request.address.functionName;
    const request = requestOf(delivery);
    const reason = await reasonToRefuse(webhook, request);
    if (reason !== undefined) {
      refusals.warn("a webhook refused a request", `${name} ${reason.slice(0, 16)}`, {
        function: name,
        reason,
      });
      const message = `the webhook ${name} could not verify this request; the node's log says why`;
      throw turn.refuse(new LatticeError("permission_denied", message));
    }
    if (request.method === "OPTIONS") return consentTo(request);
    const caller = new WebhookCaller(node, turn, webhook);
    const { signal, log, trace, now, fail } = context;
    const result = await webhook.handle(
      { signal, log, trace, now, fail, get: caller.get },
      request,
    );
    await caller.finish();
    return answerOf(result);
  };
  return {
    runsOn: "turn",
    resolve: ({ address: { functionName } }) => {
      const registered = node.registry.find(functionName);
      const webhook = webhookOf(registered.definition);
      // The functions may have been reloaded while the body arrived.
      if (webhook === undefined) throw new LatticeError("not_found", "the webhook was removed");
      return {
        function: registered,
        name: webhookOperation,
        schema: undefined,
        quickRuns: 0,
        isQuery: false,
        isInternal: false,
        isForClients: false,
        mayCreate: false,
        run: (context, input) =>
          run(webhook, context as TurnContext, input as Delivery).catch(rethrowAsBug),
      };
    },
  };
}

function requestOf({ method, target, headers, query, body }: Delivery): ReceivedWebhookRequest {
  return {
    method,
    target,
    headers: Object.fromEntries(headers),
    query: new URLSearchParams(query),
    // The libraries of several providers refuse a plain Uint8Array.
    body: Buffer.from(body),
    text: textOf(body, { isLenient: true }),
  };
}

/**
 * Runs `verify`, and returns why it refused the request, if it did. Throwing counts as refusing,
 * because providers' libraries throw on a bad signature.
 */
async function reasonToRefuse(
  { verify }: Webhook,
  request: ReceivedWebhookRequest,
): Promise<string | undefined> {
  try {
    const verdict = await verify(request);
    if (verdict === true) return undefined;
    if (verdict === false) return "verify returned false";
    return `verify must return true or false, but its result has the type ${typeof verdict}`;
  } catch (error) {
    return `verify threw: ${messageOf(error)}`;
  }
}

/**
 * Builds the handshake response that permits a CloudEvents sender to deliver events ("HTTP 1.1 Web
 * Hooks for Event Delivery", section 4.2).
 */
function consentTo(request: ReceivedWebhookRequest): HttpAnswer {
  const headers = {
    allow: "GET, POST",
    "webhook-allowed-origin": request.headers[senderHeader]!,
    "webhook-allowed-rate": "*",
  };
  return { status: 200, headers, body: "" };
}

/**
 * Rethrows an "invalid key or value" error as a bug in the webhook's code. Otherwise the response
 * would be a 4xx, and the provider might not send the event again.
 */
function rethrowAsBug(thrown: unknown): never {
  throw DataError.is(thrown) ? new TypeError(thrown.message, { cause: thrown }) : thrown;
}

async function answerOf(result: unknown): Promise<HttpAnswer> {
  if (result === undefined) return { status: 200, headers: {}, body: "" };
  if (!isResponse(result)) {
    const advice = "return nothing, new Response(text, { status }) or Response.json(value)";
    throw new TypeError(`handle returned ${shown(result)}: ${advice}`);
  }
  const headers = [...result.headers].filter(([name]) => !ofTransfer.includes(name));
  const body = new Uint8Array(await result.arrayBuffer());
  if (body.length > limits.clientPayloadBytesMax) {
    throw new RangeError(`handle returned a body above ${limits.clientPayloadBytesMax} bytes`);
  }
  return {
    status: result.status,
    headers: Object.fromEntries(headers),
    body: body.length === 0 ? "" : body,
  };
}

/** Recognizes a `Response` by its shape, because some frameworks replace the global class. */
function isResponse(value: unknown): value is Response {
  const { status = 0, arrayBuffer } = (value ?? {}) as Partial<Response>;
  return typeof arrayBuffer === "function" && status >= 200;
}
