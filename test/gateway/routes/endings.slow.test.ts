/**
 * Crosses the ways in which a request can end with the states of its body and its response.
 * Whatever ends a request must end all of it, and nothing else.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { Agent, request as httpRequest, type IncomingMessage } from "node:http";
import { PassThrough, Readable, type Writable } from "node:stream";
import { test } from "node:test";
import { setImmediate as poll } from "node:timers/promises";
import * as fc from "fast-check";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import type { LatticeError, RouteContext } from "../../../src/entry/main.ts";
import { caseCount } from "../../support/is-thorough.ts";
import { userNamed } from "../../support/user.ts";
import { counter, serve, type Site } from "./serve.ts";

const anyCase = fc
  .record({
    end: fc.constantFrom("completes", "HEAD", "leaves", "deadline", "login", "stop", "throws"),
    body: fc.constantFrom("none", "unread", "partly read", "being read", "read", "cancelled"),
    halfBytes: fc.constantFrom(3, 3_000_000),
    isChunked: fc.boolean(),
    // The response is "blocked" if its source has more than its reader takes.
    response: fc.constantFrom("pending", "silent", "streaming", "blocked"),
    watches: fc.boolean(),
  })
  .map((drawn) => ({
    ...drawn,
    body: drawn.end === "HEAD" ? "none" : drawn.body,
    response: drawn.end === "deadline" ? "pending" : drawn.response,
  }));
type Case = typeof anyCase extends fc.Arbitrary<infer T> ? T : never;

/** The route's side of a case, and what it sees. */
class Route {
  readonly isReady = Promise.withResolvers<void>();
  readonly mayAnswer = Promise.withResolvers<void>();
  signal!: AbortSignal;
  ctx!: RouteContext;
  /** The number of bytes that the route has read of the body, or "failed". */
  read: Promise<number | "failed"> | undefined;
  /** "ended", or the code with which the watch has thrown. */
  watched: Promise<string> | undefined;
  source: ReadableStreamDefaultController | undefined;
  isCancelled = false;
  isClosed = false;
  readonly drawn: Case;

  constructor(drawn: Case) {
    this.drawn = drawn;
  }

  readonly handle = async (request: Request, ctx: RouteContext): Promise<Response> => {
    if (request.url.endsWith("/next")) return new Response("next");
    [this.signal, this.ctx] = [request.signal, ctx];
    await ctx.authenticate(request);
    if (this.drawn.watches) await this.watch();
    await this.takeBody(request);
    this.isReady.resolve();
    if (this.drawn.response === "pending") await this.mayAnswer.promise;
    return new Response(this.stream());
  };

  async watch(): Promise<void> {
    const values = this.ctx.get(counter, "a").watch()[Symbol.asyncIterator]();
    const codeOf = (error: LatticeError) => error.code;
    // The deadline may pass before the first value.
    const first = await values.next().then(() => undefined, codeOf);
    this.watched = first ? Promise.resolve(first) : values.next().then(() => "ended", codeOf);
  }

  async takeBody(request: Request): Promise<void> {
    const { body } = this.drawn;
    if (body === "cancelled") await request.body!.cancel().catch(() => undefined);
    const reader = body === "partly read" ? request.body!.getReader() : undefined;
    await reader?.read().catch(() => undefined);
    if (body !== "being read" && body !== "read") return;
    this.read = request.bytes().then(
      ({ length }) => length,
      () => "failed",
    );
    if (body === "read") await this.read;
  }

  stream(): ReadableStream {
    const { response } = this.drawn;
    return new ReadableStream({
      start: (source) => {
        this.source = source;
        if (response !== "silent") source.enqueue(new Uint8Array(1));
      },
      pull: async (source) => {
        await poll();
        if (response === "blocked" && !this.isClosed && !this.isCancelled)
          source.enqueue(new Uint8Array(2 ** 20));
      },
      cancel: () => void (this.isCancelled = true),
    });
  }

  /** Lets the route answer, and waits until the node has taken the response. */
  async answer(): Promise<void> {
    this.mayAnswer.resolve();
    await soon("the route has answered", () => this.source !== undefined);
    await poll();
  }

  async complete(): Promise<void> {
    await this.answer();
    this.source!.close();
    this.isClosed = true;
  }
}

/** The client's side of a case. */
interface Sender {
  readonly upload: Writable;
  /** Resolves with the response's head, and rejects if the connection breaks first. */
  readonly head: Promise<{ status: number; body: AsyncIterable<unknown> | null }>;
  leave(): void;
  /** Sends another request, on the same connection if that is still open. */
  next(): Promise<string>;
}

function initOf({ end, body, halfBytes, isChunked }: Case) {
  const hasLength = body !== "none" && !isChunked;
  return {
    method: end === "HEAD" ? "HEAD" : body === "none" ? "GET" : "POST",
    headers: {
      authorization: "Bearer ann",
      ...(hasLength && { "content-length": `${2 * halfBytes}` }),
    },
  };
}

function onSocket({ url }: Site, drawn: Case, agent: Agent): Sender {
  const upload = httpRequest(url, { ...initOf(drawn), agent }).on("error", () => undefined);
  const responseTo = async (sent: Writable) => (await once(sent, "response"))[0] as IncomingMessage;
  return {
    upload,
    head: responseTo(upload).then((body) => ({
      status: body.statusCode!,
      body: body.on("error", () => undefined),
    })),
    leave: () => upload.destroy(),
    next: async () =>
      (await (await responseTo(httpRequest(`${url}/next`, { agent }).end())).toArray()).join(""),
  };
}

function throughFetch({ url, pass }: Site, drawn: Case): Sender {
  const [upload, leaving] = [new PassThrough().on("error", () => undefined), new AbortController()];
  const body = drawn.body === "none" ? null : ReadableStream.from(upload);
  const request = new Request(url, {
    ...initOf(drawn),
    body,
    duplex: "half",
    signal: leaving.signal,
  });
  return {
    upload,
    head: pass(request),
    // The request is named here because its signal follows the given one only while it lives.
    leave: () => (leaving.abort(), upload.destroy(new Error("left")), request),
    next: async () => (await pass(new Request(`${url}/next`))).text(),
  };
}

/** Returns the status of a whole response, or "cut". */
async function outcomeOf({ head }: Sender): Promise<number | "cut"> {
  try {
    const { status, body } = await head;
    if (body !== null) await Readable.from(body).forEach(() => undefined);
    return status;
  } catch {
    return "cut";
  }
}

async function soon(what: string, holds: () => boolean): Promise<void> {
  for (let count = 0; count < 200 && !holds(); count++) await poll();
  await until(what, patienceMs, holds);
}

/** TCP reports a client's leaving only after its upload, so a node that is not reading learns of it by writing. */
function isJammed({ body, halfBytes }: Case): boolean {
  return halfBytes > 1_000 && ["unread", "partly read", "cancelled"].includes(body);
}

interface Expected {
  /** What the sender may get, if it is still there. */
  readonly outcomes: readonly (number | string)[] | undefined;
  readonly isAborted: boolean;
  /** How a watch ends, if that does not depend on timing. */
  readonly watch: unknown;
}

/** What the manual promises for a case. A stream that fails before its head has left gets a status. */
function expected(drawn: Case): Expected {
  const { end, response, watches } = drawn;
  const isPending = response === "pending";
  const failed = (status: number) =>
    response === "silent" || isPending ? [status, "cut"] : ["cut"];
  const whole = { outcomes: [200], isAborted: false, watch: "ended" };
  const byEnd = {
    completes: whole,
    HEAD: { ...whole, isAborted: true },
    leaves: {
      outcomes: undefined,
      isAborted: true,
      watch: isJammed(drawn) ? undefined : isPending ? DOMException.ABORT_ERR : "ended",
    },
    deadline: { outcomes: [504], isAborted: true, watch: "deadline_exceeded" },
    login: watches ? { outcomes: failed(500), isAborted: true, watch: "unauthenticated" } : whole,
    stop: {
      outcomes: isPending ? [503] : failed(503),
      isAborted: true,
      watch: "unavailable",
    },
    throws: { outcomes: isPending ? [500] : failed(500), isAborted: true, watch: "cancelled" },
  };
  return byEnd[end];
}

async function play(drawn: Case, send: typeof onSocket): Promise<void> {
  const { end, body, halfBytes, response, watches } = drawn;
  const route = new Route(drawn);
  const login = { isValid: true, refusedCount: 0 };
  const auth = () => (login.isValid ? userNamed("ann") : void (login.refusedCount += 1));
  const deadlineMs = end === "deadline" ? 100 : patienceMs;
  await using site = await serve(route.handle, { auth, deadlineMs });
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  using _ = { [Symbol.dispose]: () => agent.destroy() };
  const sender = send(site, drawn, agent);
  sender.head.catch(() => undefined);
  const half = new Uint8Array(halfBytes);
  const isWhole = body === "none" || body === "read";
  if (body !== "none") sender.upload.write(half);
  if (isWhole) sender.upload.end(body === "read" ? half : undefined);
  await route.isReady.promise;
  if (response !== "pending") await route.answer();
  if (response === "streaming" || response === "blocked") await sender.head;

  const ends = {
    completes: () => route.complete(),
    HEAD: () => route.answer(),
    async leaves() {
      sender.leave();
      if (!isJammed(drawn)) return;
      await route.answer();
      await soon("a write has failed", () => {
        if (!route.isCancelled) route.source!.enqueue("x");
        return route.isCancelled;
      });
    },
    deadline: () => undefined,
    async login() {
      login.isValid = false;
      site.checkLogins();
      await soon("auth has refused", () => login.refusedCount > 0);
      await poll();
      assert.equal(route.signal.aborted, watches && response !== "pending");
      await (watches ? route.answer() : route.complete());
    },
    stop: () => site.node.stop(),
    throws: () => {
      const bug = new Error("a bug");
      if (response === "pending") route.mayAnswer.reject(bug);
      else route.source!.error(bug);
      route.isClosed = true;
    },
  };
  await ends[end]();
  const { outcomes } = expected(drawn);
  if (end === "leaves" || end === "deadline") await soon("aborted", () => route.signal.aborted);
  if (!isWhole && end !== "leaves") sender.upload.end(half);
  const outcome = await outcomeOf(sender);
  assert.ok(outcomes?.includes(outcome) ?? true, `the sender got ${outcome}`);
  await checkAftermath(route, site, sender);
}

async function checkAftermath(route: Route, site: Site, sender: Sender): Promise<void> {
  const { end, halfBytes, watches } = route.drawn;
  const { isAborted, watch } = expected(route.drawn);
  if (!route.isClosed) await route.answer();
  await soon("the source is closed or cancelled", () => route.isClosed || route.isCancelled);
  await soon("nothing is left open", site.isIdle);
  assert.equal(route.signal.aborted, isAborted);
  const watched = await route.watched;
  if (watches && watch !== undefined) assert.equal(watched, watch);
  const read = await route.read;
  if (read !== undefined)
    assert.ok(read === 2 * halfBytes || (isAborted && read === "failed"), `${read}`);
  if (end === "stop") return;
  const added = route.ctx.get(counter, "a").add();
  if (end === "deadline") await assert.rejects(added, { code: "deadline_exceeded" });
  else assert.equal(await added, 1);
  await assert.rejects(route.ctx.get(counter, "a").watch()[Symbol.asyncIterator]().next());
  assert.equal(await sender.next(), "next");
  const failures = site.errors.filter((line) => line.includes(" failed "));
  assert.equal(failures.length, end === "throws" ? 1 : 0, String(failures));
}

for (const [way, send] of [
  ["on a socket", onSocket],
  ["through node.fetch", throughFetch],
] as const)
  test(`${way}, whatever ends a request ends all of it, and the next request is served`, () =>
    fc.assert(
      fc.property(anyCase, (drawn) => play(drawn, send)),
      { numRuns: caseCount(400), endOnFailure: true },
    ));
