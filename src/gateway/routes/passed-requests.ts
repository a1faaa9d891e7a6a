/**
 * Gives the requests that come through `node.fetch` what a connection gives the others: their signal is
 * aborted if their response is cancelled, and both end when the node stops.
 */
import { noop } from "../../model/empty.ts";
import { LatticeError } from "../../model/error.ts";

export class PassedRequests {
  readonly #open = new Set<AbortController>();

  async answer(
    given: Request,
    handler: (request: Request) => Promise<Response>,
  ): Promise<Response> {
    const ending = new AbortController();
    const signal = AbortSignal.any([given.signal, ending.signal]);
    const { url, method, headers, body } = given;
    this.#open.add(ending);
    const response = await handler(
      new Request(url, { method, headers, body, signal, duplex: "half" }),
    );
    if (response.body === null || method === "HEAD") {
      this.#open.delete(ending);
      response.body?.cancel().catch(noop);
      return new Response(null, response);
    }
    // A body of one chunk passes at once, so it is forgotten even if nobody reads it.
    const { readable, writable } = new TransformStream({}, {}, { highWaterMark: 2 });
    void response.body
      .pipeTo(writable, { signal })
      .catch(() => ending.abort())
      .finally(() => this.#open.delete(ending));
    return new Response(readable, response);
  }

  stop(): void {
    const reason = new LatticeError("unavailable", "this node has stopped");
    for (const ending of this.#open) ending.abort(reason);
  }
}
