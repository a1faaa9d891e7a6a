/**
 * Gives the requests that come through `node.fetch` what a connection gives the others: their signal is
 * aborted if their response is cancelled, and both end when the node stops.
 */
import type { UnderlyingDefaultSource } from "node:stream/web";
import { noop } from "../../model/empty.ts";
import { LatticeError } from "../../model/error.ts";
import type { PortRoutes } from "../../transport/node/fetch-exchange.ts";

export class PassedRequests {
  readonly #routes: Pick<PortRoutes, "answer" | "failed">;
  readonly #open = new Set<AbortController>();

  constructor(routes: Pick<PortRoutes, "answer" | "failed">) {
    this.#routes = routes;
  }

  async answer(given: Request): Promise<Response> {
    const ending = new AbortController();
    const signal = AbortSignal.any([given.signal, ending.signal]);
    const { url, method, headers, body } = given;
    const request = new Request(url, { method, headers, body, signal, duplex: "half" });
    const { promise: over, resolve: end } = Promise.withResolvers<unknown>();
    this.#open.add(ending);
    void over.then(() => this.#open.delete(ending));
    if (signal.aborted) end(undefined);
    request.signal.addEventListener("abort", end);
    const response = await this.#routes.answer(request, { remoteAddress: "", over });
    if (response.body === null || method === "HEAD") {
      end(undefined);
      response.body?.cancel().catch(noop);
      return new Response(null, response);
    }
    const reader = (response.body as ReadableStream<Uint8Array>).getReader();
    const source: UnderlyingDefaultSource<Uint8Array> = {
      start: (controller) => {
        const abort = (): void => {
          controller.error(signal.reason);
          reader.cancel(signal.reason).catch(noop);
        };
        if (signal.aborted) abort();
        request.signal.addEventListener("abort", abort);
        reader.closed.catch((error: unknown) => this.#routes.failed(error)).then(end, noop);
      },
      async pull(controller) {
        const { done, value } = await reader.read();
        if (!done) controller.enqueue(value);
        else if (!signal.aborted) controller.close();
      },
      cancel: (reason) => ending.abort(reason),
    };
    // A body of one chunk passes at once, so its request is over even if nobody reads it.
    return new Response(new ReadableStream(source, { highWaterMark: 2 }), response);
  }

  stop(): void {
    const reason = new LatticeError("unavailable", "this node has stopped");
    for (const ending of this.#open) ending.abort(reason);
  }
}
