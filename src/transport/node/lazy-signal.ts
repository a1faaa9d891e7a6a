/**
 * Gives a `Request` a signal that costs nothing until it is read. The constructor's option `signal` ties the two by
 * a weak reference, which keeps each request alive until a full collection, and adds a fifth to a short request's time.
 * A copy that is made by `new Request(request)` cannot see this signal, but a clone can.
 */

// eslint-disable-next-line latticework/no-restricted-syntax -- only a real Request can be passed to fetch
export class RequestWithLazySignal extends Request {
  readonly #ending: AbortController | undefined;

  constructor(url: string, init?: RequestInit, ending?: AbortController) {
    super(url, init);
    this.#ending = ending;
  }

  static {
    // The types declare these members as fields.
    Object.defineProperties(this.prototype, {
      signal: {
        get(this: RequestWithLazySignal): unknown {
          return this.#ending?.signal ?? Reflect.get(Request.prototype, "signal", this);
        },
      },
      clone: {
        writable: true,
        value(this: RequestWithLazySignal): Request {
          return new Request(Request.prototype.clone.call(this), { signal: this.signal });
        },
      },
    });
  }
}
