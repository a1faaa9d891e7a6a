/** Processes one request of a webhook: runs `verify`, then `handle`, then builds the response. */
import type { Webhook, ReceivedWebhookRequest } from "../../definition/webhook.ts";
import { DataError } from "../../model/data-error.ts";
import { LatticeError } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import { shown } from "../../model/shown.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { TurnContext } from "../../runtime/context/turn-context.ts";
import type { RefusalLog } from "../../runtime/links/refusal-log.ts";
import { messageOf } from "../../runtime/turns/turn-failures.ts";
import type { HttpAnswer } from "../../transport/http.ts";
import { isResponse, withoutTransferHeaders } from "../responses.ts";
import { WebhookCaller } from "./webhook-caller.ts";

/** The header in which a sender of CloudEvents names itself. */
export const senderHeader = "webhook-request-origin";

interface Running {
  readonly node: LatticeNode;
  readonly context: TurnContext;
  readonly refusals: RefusalLog;
}

export async function runWebhook(
  webhook: Webhook,
  request: ReceivedWebhookRequest,
  { node, context, refusals }: Running,
): Promise<HttpAnswer> {
  const turn = TurnContext.turnOf(context);
  const name = turn.request.address.functionName;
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
  try {
    const caller = new WebhookCaller(node, turn, webhook);
    const { signal, log, trace, now, fail } = context;
    const result = await webhook.handle(
      { signal, log, trace, now, fail, get: caller.get },
      request,
    );
    await caller.finish();
    return await answerOf(result);
  } catch (thrown) {
    return rethrowAsBug(thrown);
  }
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
  const headers = withoutTransferHeaders(result.headers);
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
