/**
 * Routes a request by the first segment of its path. An error thrown by a route becomes a problem
 * response.
 */
import { LatticeError } from "../model/error.ts";
import {
  acceptsEvents,
  type HttpAnswer,
  type HttpHandler,
  type HttpRequest,
} from "../transport/http.ts";
import { retryAnswer } from "./event-stream.ts";
import { HttpProblem, problemAnswer } from "./problem.ts";

/** An HTTP request with its URL split up for a route. */
export interface RoutedRequest {
  readonly http: HttpRequest;
  /** The decoded path segments after the route's prefix, such as `["cart", "ann", "add"]`. */
  readonly path: readonly string[];
  /** The raw query string, without the "?". */
  readonly query: string;
}

/** Answers a request, or throws a `LatticeError`. */
export type Route = (request: RoutedRequest) => HttpAnswer | Promise<HttpAnswer>;

export class Router {
  readonly #routes = new Map<string, Route>();
  readonly #failed: (error: unknown) => void;

  /** @param failed is called when a route throws anything but a `LatticeError` */
  constructor(failed: (error: unknown) => void) {
    this.#failed = failed;
  }

  /** Registers the route for all paths whose first segment is `name`, such as `fn`. */
  add(name: string, route: Route): void {
    this.#routes.set(name, route);
  }

  /** Whether the first segment of a path and query names a route. */
  has(target: string): boolean {
    return this.#routes.has(firstPart(target));
  }

  /**
   * Strips the segments of a path that come before the first route name. Returns `undefined` if no
   * segment names a route.
   */
  routed(path: string): string | undefined {
    for (let at = 0; at >= 0; at = path.indexOf("/", at + 1)) {
      if (this.#routes.has(firstPart(path.slice(at)))) return path.slice(at);
    }
    return undefined;
  }

  readonly answer: HttpHandler = async (http: HttpRequest): Promise<HttpAnswer> => {
    try {
      const { target } = http;
      const route = this.#routes.get(firstPart(target));
      if (route === undefined) throw this.#notFound(target);
      const queryAt = target.indexOf("?");
      const path = queryAt < 0 ? target : target.slice(0, queryAt);
      const query = queryAt < 0 ? "" : target.slice(queryAt + 1);
      return await route({ http, path: laterParts(path), query });
    } catch (error) {
      if (!(error instanceof LatticeError)) this.#failed(error);
      else if (error.retryable && acceptsEvents(http)) return retryAnswer(error);
      return problemAnswer(error);
    }
  };

  #notFound(target: string): LatticeError {
    const paths = [...this.#routes.keys()].map((name) => `/${name}`).join(", ");
    const path = target.split("?", 1)[0]!.slice(0, 128);
    const hint =
      path === "/" ? ". Clients open a WebSocket here, whose Upgrade a proxy has to pass on" : "";
    return new LatticeError("not_found", `nothing is served at ${path}; there is ${paths}${hint}`);
  }
}

/**
 * Checks the request's method. Allowing `GET` also allows `HEAD`.
 * @throws HttpProblem 405 for any other method
 */
export function checkMethod({ http: { method } }: RoutedRequest, ...allowed: string[]): void {
  if (allowed.includes(method)) return;
  const known = allowed.includes("GET") ? [...allowed, "HEAD"] : allowed;
  if (known.includes(method)) return;
  const allow = known.join(", ");
  throw new HttpProblem(405, `${method} is not possible here: use ${allow}`, { allow });
}

/** Returns the first segment of a path: `fn` for `/fn/cart/ann?x`. */
function firstPart(target: string): string {
  return /^\/([^/?]*)/.exec(target)?.[1] ?? "";
}

/** Returns the decoded segments of a path after the first. This is much faster than `split`. */
function laterParts(path: string): string[] {
  const parts: string[] = [];
  for (let from = path.indexOf("/", 1); from >= 0;) {
    const to = path.indexOf("/", from + 1);
    parts.push(decodePart(path.slice(from + 1, to < 0 ? path.length : to)));
    from = to;
  }
  return parts;
}

export function decodePart(part: string): string {
  if (!part.includes("%")) return part;
  try {
    return decodeURIComponent(part);
  } catch (error) {
    const message = `${part.slice(0, 128)} in the path is not encoded as UTF-8`;
    throw new LatticeError("invalid_argument", message, { cause: error });
  }
}
