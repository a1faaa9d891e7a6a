/** Admits the requests that are not the node's own, and runs the handler of `defineRoutes` for each. */
import { mayWrite } from "../../definition/calling/handle.ts";
import { routesOf } from "../../definition/routes.ts";
import { LatticeError } from "../../model/error.ts";
import { callOn, currentHost, type Host } from "../../node/lasting-client.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { DeadlineWheel } from "../../platform/deadline-wheel.ts";
import { reportOutlived } from "../../platform/node/outlived-errors.ts";
import { TransientMap } from "../../platform/transient-map.ts";
import { LogThrottle } from "../../runtime/diagnostics/log-throttle.ts";
import type { Goal } from "../../runtime/hooks.ts";
import { RefusalLog } from "../../runtime/links/refusal-log.ts";
import { LinkedList } from "../../runtime/scheduler/linked-list.ts";
import { JobCost, TimeSlice } from "../../runtime/scheduler/time-slice.ts";
import type { Exchange } from "../../transport/exchange.ts";
import { AllowedOrigins, isTrustedPage } from "../../transport/origins.ts";
import { RequestLife, type LifeServices } from "./request-life.ts";
import { RequestRoom } from "./request-room.ts";
import { sendFailure } from "./response-writer.ts";
import { headersOf, routeContextOf } from "./route-context.ts";
import { RouteRun, type RunServices } from "./route-run.ts";

export class ApplicationRoutes {
  readonly #node: LatticeNode;
  readonly #origins: AllowedOrigins;
  readonly #services: LifeServices & RunServices;
  readonly #deadlines: DeadlineWheel;
  /** Routes begin within slices, so that a burst of them does not keep the node from its other work. */
  readonly #slice: TimeSlice;
  readonly #cost = new JobCost();
  readonly #queue = new LinkedList<RequestLife>();
  readonly #onOutlived: (error: Error) => void;
  #runCount = 0;

  constructor(node: LatticeNode) {
    const { settings, foundation, memory, hooks } = node.parts;
    const { clock, timers, logger, heapBytesMax } = foundation.platform;
    this.#node = node;
    this.#origins = new AllowedOrigins(settings.allowedOrigins);
    this.#deadlines = new DeadlineWheel(clock, timers);
    this.#slice = new TimeSlice(clock, timers, () => this.#takeUp());
    const [lateRoutes, lateCode] = [new RefusalLog(clock, logger), new RefusalLog(clock, logger)];
    this.#onOutlived = (error) => {
      const message = "code has used a request that is over, and has not caught the error";
      // It is no mistake to be waiting for something when the client leaves.
      if (error.name !== "AbortError") lateCode.warn(message, "", { error });
    };
    const room = new RequestRoom(memory, heapBytesMax);
    this.#services = {
      node,
      room,
      lives: new TransientMap(),
      throttle: new LogThrottle(node.parts.scheduler, logger),
      lateRoutes,
      ended: (run) => {
        this.#deadlines.cancel(run);
        room.waitingCount -= 1;
      },
    };
    hooks.add({
      pendingWork: (goal) => this.#pendingWork(goal),
      onNode: ({ type }) => type === "stopped" && this.#stop(),
    });
  }

  /** @throws TypeError as `Exchange.open` does */
  answer(exchange: Exchange): void {
    const { registry, isClosing, isStopped, parts } = this.#node;
    const { room } = this.#services;
    const functionName = registry.routesName;
    const isServing = !registry.isProvisional && !isClosing && !isStopped;
    if (!isServing || parts.turns.refusesCalls || !room.admitsRequest)
      return sendFailure(exchange, 503);
    if (functionName === undefined) return sendFailure(exchange, 404);
    reportOutlived(this.#onOutlived);
    const run = new RouteRun(this.#services, functionName, ++this.#runCount);
    const life = new RequestLife(this.#services, exchange, run);
    const { arrivedAt } = run.request;
    room.waitingCount += 1;
    run.expire = () => (run.hasBegun ? life.expire() : turnAway(life));
    this.#deadlines.add(run, registry.find(functionName).settings.deadlineMs, arrivedAt);
    this.#queue.push(life);
    if (this.#queue.length === 1) this.#takeUp();
  }

  /**
   * Begins the waiting routes. Those that arrive later in this poll wait for its end, because reading all,
   * running all and writing all takes less processor time than alternating between the three.
   */
  #takeUp(): void {
    if (this.#queue.length === 0) return;
    const { clock } = this.#node.parts.foundation.platform;
    for (
      let now = clock.now();
      this.#queue.length > 0 && !this.#slice.isSpent(now);
      now = clock.now()
    ) {
      this.#slice.reserve(this.#cost, now);
      void this.#begin(this.#queue.shift()!, now);
    }
    this.#slice.end();
  }

  async #begin(life: RequestLife, now: number): Promise<void> {
    const node = this.#node;
    const { registry } = node;
    const { request, exchange, run } = life;
    if (run.hasEnded) return;
    // A deploy may have removed the routes while the request waited.
    if (registry.routesName === undefined) {
      turnAway(life);
      return;
    }
    const route = routesOf(registry.find(registry.routesName).definition)!;
    if (exchange.canUpgrade && !this.#maySendCookies(request)) request.headers.delete("cookie");
    const ctx = routeContextOf(node, life, this.#origins);
    const host: Host = (call) => {
      if (!mayWrite(call, registry.find(call.functionName))) return callOn(node, call);
      return life.lateness ? Promise.reject(life.lateness) : life.noteChange(callOn(node, call));
    };
    try {
      const code = () => currentHost.run(host, route, request, ctx);
      life.answer(await run.begin(request.headers.get("traceparent"), now, code));
    } catch (error) {
      life.fail(error);
    } finally {
      run.isOver = true;
    }
  }

  /** WebSockets have no CORS, so a page of any origin could otherwise read what is meant for the user. */
  #maySendCookies(request: Request): boolean {
    return !request.headers.has("origin") || isTrustedPage(headersOf(request), this.#origins);
  }

  #pendingWork(goal: Goal): string | undefined {
    const { room, lives } = this.#services;
    const count = room.waitingCount + (goal === "sleep" ? lives.size : 0);
    return count === 0 ? undefined : "has open requests to its routes";
  }

  #stop(): void {
    this.#deadlines.clear();
    for (let life; (life = this.#queue.shift()) !== undefined;) turnAway(life);
    for (const life of this.#services.lives.values()) life.stop();
  }
}

function turnAway(life: RequestLife): void {
  life.run.end(new LatticeError("overloaded", "the route could not begin"));
  life.turnAway();
}
