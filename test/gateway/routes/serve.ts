/** Starts a real node with routes, as `startNode` does, but lets a test look inside it. */
import { connectToWatch } from "../../../src/client/watching-client.ts";
import {
  crdt,
  defineFunction,
  defineRoutes,
  defineWebhook,
  internal,
  type RouteHandler,
} from "../../../src/entry/main.ts";
import type { Logger, NodeOptions } from "../../../src/entry/node.ts";
import { Gateway } from "../../../src/gateway/gateway.ts";
import { checkNodeOptions } from "../../../src/node/options.ts";
import { launchRealNode } from "../../../src/node/real-world.ts";
import { nodePlatform } from "../../../src/platform/node/node-platform.ts";
import type { Timers } from "../../../src/platform/platform.ts";

export const counter = defineFunction({
  state: { count: crdt.counter() },
  handlers: {
    add: internal((ctx) => (ctx.state.count.add(1), ctx.state.count.value)),
    traceId: internal((ctx) => ctx.trace.traceId),
  },
  queries: { count: (ctx) => ctx.state.count.value },
});
export const hook = defineWebhook({
  verify: () => true,
  calls: [],
  handle: () => new Response("hook"),
});
export const foreign = { origin: "https://elsewhere.example" };

/** A logger that keeps warnings and errors. */
function keeping(errors: string[]): Logger {
  const quiet = (): void => undefined;
  const error = (message: string, fields?: object) =>
    void errors.push(`${message} ${JSON.stringify(fields)}`);
  const logger: Logger = {
    level: "warn",
    debug: quiet,
    info: quiet,
    warn: error,
    error,
    child: () => logger,
  };
  return logger;
}

/** Timers that run only when a test says so. */
export function manualRounds() {
  const due: (() => void)[] = [];
  const after: Timers["after"] = (_, run) => (due.push(run), { cancel: () => undefined });
  return { after, round: () => due.splice(0).forEach((run) => run()) };
}

interface SiteOptions extends Omit<NodeOptions<never>, "functions"> {
  readonly deadlineMs?: number | undefined;
  /** The size of the heap that the node believes to have. */
  readonly heapBytesMax?: number;
  /** Replaces the timers that watch over the routes' WebSockets. */
  readonly after?: Timers["after"];
}

export type Site = Awaited<ReturnType<typeof serve>>;

export async function serve(
  handler: RouteHandler,
  { deadlineMs, heapBytesMax, after, ...options }: SiteOptions = {},
) {
  const errors: string[] = [];
  const real = nodePlatform({ logger: keeping(errors) });
  const platform = { ...real, heapBytesMax: heapBytesMax ?? real.heapBytesMax };
  const gateway = new Gateway({ ...platform, timers: { ...real.timers, ...(after && { after }) } });
  const functions = { counter, hook, api: defineRoutes(handler, { deadlineMs }) };
  const settings = checkNodeOptions({ functions, listen: { port: 0 }, partitions: 4, ...options });
  const ownModules = () => Promise.resolve({});
  const { node } = await launchRealNode(settings, {
    platform,
    gateway,
    connectToWatch,
    ownModules,
  });
  void node.stopped.then(() => platform.close());
  const { address } = node.identity;
  const url = address.replace("ws", "http");
  const ask = (path: string, init?: RequestInit) => fetch(url + path, init);
  return {
    node,
    address,
    url,
    errors,
    ask,
    text: async (path: string, init?: RequestInit) => (await ask(path, init)).text(),
    /** Is `node.fetch`. */
    pass: (request: Request) => gateway.fetch(request),
    /** Checks all logins again, as the node does every minute. */
    checkLogins: () => [...node.access.rechecks].forEach((check) => check(undefined)),
    /** Whether no request and no login is left. */
    isIdle: () =>
      node.parts.hooks.workBefore("sleep") === undefined && node.access.rechecks.size === 0,
    [Symbol.asyncDispose]: () => node.stop(),
  };
}
