/**
 * `defineWebhook` defines a stateless function that an external service triggers with HTTP
 * requests. A webhook is listed in a node's `functions`, so it is loaded, reloaded and metered like
 * any other function.
 */
import type { Handle } from "./calling/handle.ts";
import { didYouMean, quote } from "./checks/known-names.ts";
import { checkOptions, hidden, invalid, isRecord, milliseconds } from "./checks/options.ts";
import type { StatelessContext } from "./contexts.ts";
import { defineFunction } from "./define-function.ts";
import {
  isFunctionDefinition,
  type AnyFunction,
  type FunctionDefinition,
  type Stateless,
} from "./function-definition.ts";
import type { FunctionOptions } from "./function-options.ts";
import { isMarkedInternal } from "./internal.ts";

/** A request to `/webhooks/{name}`, as it arrived. */
export interface WebhookRequest {
  /**
   * The HTTP method. Some providers test an address with `GET`. `OPTIONS` is the handshake of
   * CloudEvents, which only `verify` sees.
   */
  readonly method: "GET" | "POST" | "OPTIONS";
  /** The request headers, with lower-case names. */
  readonly headers: Readonly<Record<string, string>>;
  readonly query: URLSearchParams;
  /** The raw request body, at most 1 MiB. Compute signatures from these bytes. */
  readonly body: Uint8Array;
  /** The body, read as UTF-8 unless a byte-order mark says UTF-16. Invalid bytes become U+FFFD. */
  readonly text: string;
}

/** The request that a node passes to `verify` and `handle`. */
export interface ReceivedWebhookRequest extends WebhookRequest {
  /**
   * The path and query string as sent, such as `/webhooks/sms?to=a@b.org`. Use it to verify
   * signatures that cover the URL.
   */
  readonly target: string;
  /** The raw request body as a `Buffer`, which providers' libraries expect. */
  readonly body: NodeBuffer;
}

/** The `Buffer` of Node.js, or `Uint8Array` in a project without Node's types. */
// eslint-disable-next-line no-restricted-globals -- a type, which reads nothing
type NodeBuffer = typeof globalThis extends { Buffer: { alloc(size: number): infer B } }
  ? B
  : Uint8Array;

/** The handlers and queries of one function that a webhook may call. The handlers must be `internal`. */
export interface WebhookCalls<F extends AnyFunction = AnyFunction> {
  readonly function: F;
  readonly handlers: readonly (keyof F["handlers"] | keyof F["queries"])[];
}

/** A handle for the function `F` that has only the operations `N`. */
export type WebhookHandle<F, N> = Pick<Handle<F, false, true>, N & keyof Handle<F, false, true>> & {
  /**
   * Returns a handle whose calls carry an idempotency key. Within `idempotencyKeyMs`, calls to the
   * same entity with the same idempotency key take effect only once.
   */
  with(options: { readonly idempotencyKey: string }): WebhookHandle<F, N>;
};

/** The `ctx` of a webhook that has declared the calls `C`. */
export interface WebhookContext<C extends WebhookCalls = WebhookCalls> extends Pick<
  StatelessContext,
  "signal" | "log" | "trace" | "now" | "fail"
> {
  /**
   * Returns a handle for a function listed in `calls`. Its calls have the principal
   * `webhook:{name}`.
   */
  readonly get: <F extends C["function"]>(
    target: F,
    key: string,
  ) => WebhookHandle<F, NamesFor<C, F>>;
}

type NamesFor<C extends WebhookCalls, F> = C extends unknown
  ? F extends C["function"]
    ? C["handlers"][number]
    : never
  : never;

/** The argument of `defineWebhook`. `verify` gets the request `R`, and `handle` the request `H`. */
export interface WebhookParts<
  C extends readonly WebhookCalls[],
  R = WebhookRequest,
  H = R,
> extends Pick<FunctionOptions, "deadlineMs" | "description"> {
  /**
   * Checks the signature. Anybody can send a request, so it is refused with status 403 unless this
   * returns `true`.
   */
  readonly verify: (request: R) => boolean | Promise<boolean>;
  /** The functions and handlers that the webhook's `handle` may call. */
  readonly calls: C & { readonly [I in keyof C]: WebhookCalls<C[I]["function"]> };
  /** Handles a request that has passed `verify`. If it returns no `Response`, the status is 200. */
  readonly handle: (
    ctx: WebhookContext<NoInfer<C>[number]>,
    request: H,
  ) => Response | void | Promise<Response | void>;
  /**
   * How long the idempotency keys of the webhook's calls are remembered, in milliseconds, up to 30
   * days. It should cover the provider's retry period; each key uses memory for that long.
   * @default 4 days
   */
  readonly idempotencyKeyMs?: number | undefined;
}

/** A function that has no handlers, and is reached at `/webhooks/{name}`. */
export type WebhookDefinition = FunctionDefinition<Stateless, NoOperations, NoOperations>;

// eslint-disable-next-line @typescript-eslint/no-generated-empty-object-type -- no members, on purpose
type NoOperations = Record<never, never>;

/** The validated parts of a webhook, as a node runs them. */
export interface Webhook {
  readonly verify: (request: ReceivedWebhookRequest) => unknown;
  readonly handle: (ctx: unknown, request: ReceivedWebhookRequest) => unknown;
  readonly calls: ReadonlyMap<AnyFunction, readonly string[]>;
  readonly idempotencyKeyMs: number;
}

const dayMs = 24 * 60 * 60 * 1_000;

const where = "defineWebhook";
const callsExample = '[{ function: order, handlers: ["paid"] }]';
const isFunction = (value: unknown): value is (...args: unknown[]) => unknown =>
  typeof value === "function";
// Makes an option mandatory: its default, `null`, fails validation.
const required = { default: null, got: hidden };
const rules = {
  verify: { ...required, wanted: "a function that checks the signature", accepts: isFunction },
  calls: { ...required, wanted: `a list like ${callsExample}`, accepts: Array.isArray },
  handle: { ...required, wanted: "a function (ctx, request) => …", accepts: isFunction },
  // The common providers retry for up to three days.
  idempotencyKeyMs: { ...milliseconds(30 * dayMs), default: 4 * dayMs },
  deadlineMs: undefined,
  description: undefined,
};

/**
 * Defines a webhook: it needs no token, gets the raw request, and calls the handlers that it names.
 * @throws LatticeError `invalid_argument` that names what cannot be used and why.
 */
export function defineWebhook<const C extends readonly WebhookCalls[]>(
  parts: WebhookParts<
    C,
    ReceivedWebhookRequest,
    ReceivedWebhookRequest & { readonly method: "GET" | "POST" }
  >,
): WebhookDefinition {
  const definition = defineUnguardedWebhook(parts);
  const flaw = exposureOf(definition);
  if (flaw !== undefined) throw invalid(where, flaw);
  return definition;
}

/** Like `defineWebhook`, but the handlers need not be `internal`. Stored releases are loaded with it. */
export function defineUnguardedWebhook(
  parts: Pick<FunctionOptions, "deadlineMs" | "description">,
): WebhookDefinition {
  const checked = checkOptions(where, parts, rules, "{ verify, calls, handle }");
  const webhook: Webhook = { ...checked, calls: checkCalls(checked.calls) };
  const { deadlineMs, description } = parts;
  return Object.freeze({ ...defineFunction({ deadlineMs, description }), webhook });
}

/**
 * Returns the webhook of a definition made by `defineWebhook`, in this copy of the package or
 * another.
 */
export function webhookOf(definition: Partial<AnyFunction>): Webhook | undefined {
  return (definition as { readonly webhook?: Webhook }).webhook;
}

/** Describes the handlers of a webhook that clients can call as well, without passing its `verify`. */
export function exposureOf(definition: Partial<AnyFunction>): string | undefined {
  const exposed = [...(webhookOf(definition)?.calls ?? [])].flatMap(([{ handlers }, names]) =>
    names.filter((name) => Object.hasOwn(handlers, name) && !isMarkedInternal(handlers[name])),
  );
  if (exposed.length === 0) return undefined;
  return `any client could call ${exposed.join(", ")} without a signature: wrap each handler in calls in internal()`;
}

function checkCalls(calls: readonly unknown[]): Webhook["calls"] {
  const declared = new Map<AnyFunction, readonly string[]>();
  for (const [index, entry] of calls.entries()) {
    const { function: target, handlers } = isRecord(entry) ? entry : ({} as never);
    if (!isFunctionDefinition(target) || !Array.isArray(handlers)) {
      const what = `calls[${index}] must have a definition and names of its handlers`;
      throw invalid(where, `${what}, as in ${callsExample}`);
    }
    const names = handlers.map(String);
    const known = Object.keys({ ...target.handlers, ...target.queries });
    const unknown = names.find((name) => !known.includes(name));
    if (unknown !== undefined) {
      const what = `calls[${index}] names ${quote(unknown)}${didYouMean(unknown, known)}`;
      throw invalid(where, `${what}, but its function has ${known.join(", ") || "no handlers"}`);
    }
    declared.set(target, [...(declared.get(target) ?? []), ...names]);
  }
  return declared;
}
