/**
 * The one life of a request to a route. It holds all that the request has opened: its signal, its body, its
 * watches, its logins, and its response or WebSocket. Whatever ends the request ends them all.
 *
 *     the route runs ──▶ it has answered ──▶ over
 *
 * | what happens                  | the signal | watches            | the sender gets          |
 * | ----------------------------- | ---------- | ------------------ | ------------------------ |
 * | the response ends             | stays      | end                | all of it                |
 * | HEAD                          | is aborted | end                | the head                 |
 * | the sender or socket has gone | is aborted | end, or throw¹     | –                        |
 * | the route's code throws       | is aborted | throw              | 500, a cut body, or 1011 |
 * | the deadline passes           | is aborted | throw, as calls do | 504                      |
 * | the login ends²               | is aborted | throw              | a cut body, or 1008      |
 * | the node stops                | is aborted | throw              | 503, a cut body, or 1001 |
 *
 * ¹ While the route runs, which would otherwise go on as if it had seen what it waits for.
 * ² Only if the request has a watch or a socket. Until the route has answered, only its watches end.
 */
import { noop } from "../../model/empty.ts";
import { isCutShort, LatticeError } from "../../model/error.ts";
import { refusedUser, type Principal } from "../../model/principal.ts";
import { shown } from "../../model/shown.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { isOutlived, outlive, outliveLateWrites } from "../../platform/node/outlived-errors.ts";
import type { Platform } from "../../platform/platform.ts";
import type { TransientMap } from "../../platform/transient-map.ts";
import { senderLeft, type Exchange } from "../../transport/exchange.ts";
import { closeCodes } from "../../wire/close-codes.ts";
import { secondsUntilRetry } from "../problem.ts";
import { isResponse } from "../responses.ts";
import type { RequestRoom } from "./request-room.ts";
import { ResponseWriter, sendFailure } from "./response-writer.ts";
import { RouteLogin, type ShownCredentials } from "./route-login.ts";
import type { RouteRun } from "./route-run.ts";
import { RouteSocket } from "./route-socket.ts";

/** The close codes of RFC 6455 for a socket whose login has ended, and for one whose listener has thrown. */
const [policyCode, errorCode] = [1008, 1011];

/** What the requests of one node share. */
export interface LifeServices {
  readonly node: LatticeNode;
  readonly room: RequestRoom;
  /** The requests that are not over, by the numbers of their runs. */
  readonly lives: TransientMap<number, RequestLife>;
}

type EndWatch = (error?: Error) => void;

export class RequestLife {
  readonly request: Request;
  readonly exchange: Exchange;
  readonly run: RouteRun;
  /** The id of the user whom `authenticate` has last admitted, `refusedUser`, or "" if it was not asked. */
  user = "";
  /** Why the route can begin no more calls, once it has missed its deadline. */
  lateness: LatticeError | undefined;
  readonly #services: LifeServices;
  readonly #ending = new AbortController();
  /** Why the signal was aborted. Asking the signal would create it. */
  #reason: Error | undefined;
  #isRunning = true;
  #isOver = false;
  #isStream = false;
  /** The number of the request's calls that may have run a handler. */
  #changingCount = 0;
  #watches: Set<EndWatch> | undefined;
  /** The logins of the users whom `authenticate` has admitted, by id. */
  #logins: Map<string, RouteLogin> | undefined;
  /** Why a login has ended a watch or a socket, which ends the response too. */
  #loginEnd: LatticeError | undefined;
  #writer: ResponseWriter | undefined;
  #socket: RouteSocket | undefined;

  /** @throws TypeError as `Exchange.open` does */
  constructor(services: LifeServices, exchange: Exchange, run: RouteRun) {
    this.#services = services;
    this.exchange = exchange;
    this.run = run;
    this.request = exchange.open(this.#ending, (reason) => this.#close(reason));
    services.lives.set(run.number, this);
  }

  /** Sends what the route has returned. */
  answer(result: unknown): void {
    this.#isRunning = false;
    try {
      const response = checked(result);
      if (this.#isOver) response.body?.cancel(this.#reason).catch(noop);
      else if (this.#socket !== undefined && response.ok && response.headers.has("upgrade"))
        this.#upgrade(this.#socket, response);
      else this.#send(response);
    } catch (error) {
      return this.fail(error);
    }
    this.run.end();
    if (this.#loginEnd !== undefined) this.#interrupt(this.#loginEnd);
  }

  /** Answers for a route that has thrown. */
  fail(thrown: unknown): void {
    this.#isRunning = false;
    if (this.#isEchoOfEnd(thrown)) this.run.end();
    else this.run.threw(thrown);
    this.#giveUp(thrown);
  }

  /** Ends a request whose route has not answered in time. */
  expire(): void {
    const why = "this route has missed its deadline, so it can begin no further call";
    this.lateness = outlive(new LatticeError("deadline_exceeded", why));
    this.run.missedDeadline(this.lateness);
    this.#giveUp(this.lateness);
  }

  /** Ends a request whose route cannot begin, or whose stream finds no room. */
  turnAway(): void {
    this.#giveUp(outlive(new LatticeError("overloaded", "this node cannot serve the request now")));
  }

  stop(): void {
    const reason = outlive(new LatticeError("unavailable", "this node has stopped"));
    if (this.#isRunning || this.#socket !== undefined) this.#giveUp(reason, closeCodes.goingAway);
    else if (this.#isLive || !this.exchange.outlastsStop) this.#interrupt(reason);
  }

  /** Notes a call that may run a handler, and passes its result on. */
  noteChange<T>(result: Promise<T>): Promise<T> {
    this.#changingCount += 1;
    return result.catch((error: unknown) => {
      if (error instanceof LatticeError && isCutShort(error) && !error.indeterminate)
        this.#changingCount -= 1;
      throw error;
    });
  }

  /** Remembers what `auth` has answered for the sender. */
  noteLogin(credentials: ShownCredentials, principal: Principal | undefined): void {
    this.user = principal?.id ?? (this.user || refusedUser);
    if (principal === undefined || this.#isOver) return;
    const login = new RouteLogin(this.#services.node, credentials, principal, this.#loginEnded);
    const logins = (this.#logins ??= new Map<string, RouteLogin>());
    // A user may renew the credentials of a socket.
    logins.get(principal.id)?.stop();
    logins.set(principal.id, login);
    if (this.#isLive) login.attend();
  }

  /** Returns why the login of a user has ended, if it has. */
  endOfLogin({ id }: Principal): LatticeError | undefined {
    return this.#logins?.get(id)?.failure;
  }

  /** Lets a watch end with the request, at once if it comes too late. Returns a function that forgets it. */
  addWatch(end: EndWatch): () => void {
    const watches = (this.#watches ??= new Set());
    if (this.#isOver || this.#reason !== undefined) {
      const why = "the request of this ctx is over: begin a watch with the ctx of an open one";
      end(this.#loginEnd ?? outlive(new LatticeError("cancelled", why)));
    } else {
      watches.add(end);
      this.#attendLogins();
    }
    return () => void watches.delete(end);
  }

  /** Implements `ctx.upgrade`. */
  offerSocket(): { readonly socket: RouteSocket; readonly response: Response } {
    const { room } = this.#services;
    const socket = new RouteSocket(this.request.url, {
      run: (listener) => this.run.runListener(listener),
      failed: (error) => this.#failLater("a listener of a route's WebSocket failed", error),
      mayBuffer: () => room.mayBuffer(),
      closed: () => socket === this.#socket && this.#close(senderLeft()),
    });
    const headers = { upgrade: "websocket" };
    const isPossible = this.exchange.canUpgrade && this.#isRunning && !this.#isOver;
    if (!isPossible) {
      this.#platform.timers.defer(() => socket.abandon());
      return { socket, response: new Response("Upgrade Required\n", { status: 426, headers }) };
    }
    this.#dropSocket();
    this.#socket = socket;
    this.#attendLogins();
    // Routers copy responses, and a copy cannot have the status 101. So the header marks this one.
    return { socket, response: new Response(null, { headers }) };
  }

  get #platform(): Platform {
    return this.#services.node.parts.foundation.platform;
  }

  get #isLive(): boolean {
    return this.#socket !== undefined || (this.#watches?.size ?? 0) > 0;
  }

  #attendLogins(): void {
    for (const login of this.#logins?.values() ?? []) {
      if (login.failure === undefined) login.attend();
      else this.#loginEnded(login.failure);
    }
  }

  readonly #loginEnded = (error: LatticeError): void => {
    if (!this.#isLive) return;
    this.#loginEnd = outlive(error);
    this.#endWatches(error);
    if (!this.#isRunning) this.#interrupt(error);
  };

  #send(response: Response): void {
    this.#dropSocket();
    const writer = new ResponseWriter(response, this.exchange, this.#platform, {
      streams: (isEventStream) => void this.#takeRoom(isEventStream || this.#isLive),
      failed: (error) => this.#failLater("the response of a route failed", error),
    });
    this.#writer = writer;
    if (this.request.method !== "HEAD") return void writer.send();
    // A router may have dropped the body without cancelling it, so the signal is aborted in any case.
    this.#endWatches(undefined);
    this.#abort(senderLeft());
    writer.sendHead();
    this.#close();
  }

  #upgrade(socket: RouteSocket, response: Response): void {
    if (!this.#takeRoom(true)) return;
    const wire = this.exchange.upgrade(response.headers, socket.handlers);
    if (wire === undefined) this.#close(senderLeft());
    else socket.open(wire, response.headers.get("sec-websocket-protocol") ?? "");
  }

  #dropSocket(): void {
    const socket = this.#socket;
    this.#socket = undefined;
    socket?.abandon();
  }

  #takeRoom(isLasting: boolean): boolean {
    this.#isStream = this.#services.room.takeStream(isLasting);
    if (!this.#isStream) this.turnAway();
    return this.#isStream;
  }

  /** Whether an error only reports that the request has been given up, which is no fault of the route. */
  #isEchoOfEnd(thrown: unknown): boolean {
    return this.#reason !== undefined && isOutlived(thrown);
  }

  #failLater(message: string, thrown: unknown): void {
    if (!this.#isEchoOfEnd(thrown)) this.run.logFailure(message, thrown);
    this.#giveUp(thrown);
  }

  /** Gives up a request that has been answered. The route first gets a moment to write its last words. */
  #interrupt(reason: LatticeError): void {
    if (this.#isOver || this.#writer?.isOver === true) return;
    this.#abort(reason);
    this.#platform.timers.afterPoll(() => this.#giveUp(reason));
  }

  #giveUp(thrown: unknown, closeCode = this.#loginEnd ? policyCode : errorCode): void {
    const [writer, socket] = [this.#writer, this.#socket];
    // What has been written to its end is left to the connection.
    if (this.#isOver || writer?.isOver === true) return;
    const reason = reasonFor(thrown);
    this.#abort(reason);
    writer?.cancel(reason);
    if (socket?.isAccepted === true) socket.close(closeCode);
    else if (writer?.hasBegun === true) this.exchange.cut(thrown);
    else this.#sendFailure(thrown);
    this.#close();
  }

  /** A retry is invited only if it cannot repeat the work of a handler. */
  #sendFailure(thrown: unknown): void {
    const mayRetry =
      thrown instanceof LatticeError && thrown.retryable && this.#changingCount === 0;
    if (mayRetry) sendFailure(this.exchange, 503, secondsUntilRetry(thrown));
    else sendFailure(this.exchange, this.lateness === undefined ? 500 : 504);
  }

  /** Tells the route. This comes before its body is cancelled, so that a listener may still write to that. */
  #abort(reason: Error): void {
    if (this.#reason !== undefined) return;
    outliveLateWrites();
    this.#reason = outlive(reason);
    this.#ending.abort(reason);
    this.exchange.abortBody(reason);
    this.#endWatches(reason);
  }

  #endWatches(error: Error | undefined): void {
    for (const end of this.#watches ?? []) end(error);
    this.#watches?.clear();
  }

  /** @param reason is given if the sender has left too early */
  #close(reason?: Error): void {
    if (this.#isOver) return;
    this.#isOver = true;
    if (!this.#isRunning) this.#endWatches(undefined);
    if (reason !== undefined) this.#abort(reason);
    if (this.#reason !== undefined) this.#writer?.cancel(this.#reason);
    if (this.#socket?.isAccepted === false) this.#dropSocket();
    for (const login of this.#logins?.values() ?? []) login.stop();
    if (this.#isStream) this.#services.room.releaseStream();
    this.#services.lives.delete(this.run.number);
  }
}

function checked(result: unknown): Response {
  if (!isResponse(result))
    throw new TypeError(`the route returned ${shown(result)}: return a Response`);
  if (result.bodyUsed || result.body?.locked === true)
    throw new TypeError("the route returned a Response that has been read");
  return result;
}

/** The route's own error does not become the reason of its signal, because the process outlives only the node's. */
function reasonFor(cause: unknown): Error {
  if (cause instanceof LatticeError && isOutlived(cause)) return cause;
  return new LatticeError("cancelled", "this request has failed", { cause });
}
