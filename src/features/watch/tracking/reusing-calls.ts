/** Makes the `ctx.get` calls of watched queries, or answers them with results that may be reused. */
import { encodeValue } from "../../../codec/value-bytes.ts";
import { plainMetadataWith } from "../../../model/call-metadata.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { Ask, AskEnd, AskRequest, Calls } from "../../../runtime/turns/ports.ts";
import type { NestedQueries, NestedQuery } from "./nested-queries.ts";
import { isDivisible } from "./read-tags.ts";

export function reusingCalls(runtime: Runtime, nested: NestedQueries): Calls {
  return {
    ask(request, done) {
      if (!isDivisible(request.metadata.readTag)) return runtime.calls.ask(request, done);
      const plan = nested.plan(request, [request.key]);
      return Array.isArray(plan)
        ? perform(runtime, request, plan[0]!, done)
        : performLater(runtime, request, plan, done);
    },
  };
}

/** Performs a call once its plan is known, unless it is cancelled before. */
function performLater(
  runtime: Runtime,
  request: AskRequest,
  plan: Promise<NestedQuery[]>,
  done: (end: AskEnd) => void,
): Ask {
  const { clock } = runtime.platform;
  const deadlineAt = clock.now() + request.timeoutMs;
  let made: Ask | undefined;
  plan
    .then(([query]) => {
      const timeoutMs = Math.max(0, deadlineAt - clock.now());
      made ??= perform(runtime, { ...request, timeoutMs }, query!, done);
    })
    .catch((error: unknown) => runtime.defects.note(error));
  return {
    isQuery: true,
    cancel: (error) => {
      if (made !== undefined) return made.cancel(error);
      made = ended;
      done({ type: "failed", error });
    },
  };
}

function perform(
  { calls }: Runtime,
  request: AskRequest,
  query: NestedQuery,
  done: (end: AskEnd) => void,
): Ask {
  if (query.type === "reused") {
    // The call fails at once, with the usual error.
    if (request.signal?.aborted === true) return calls.ask(request, done);
    done({ type: "ok", value: query.value.slice() });
    return ended;
  }
  const metadata = plainMetadataWith({ ...request.metadata, readTag: query.tag });
  return calls.ask({ ...request, metadata }, (end) => {
    if (end.type === "ok" && end.degraded !== true)
      query.keep?.(end.taken === undefined ? end.value : encodeValue(end.taken));
    done(end);
  });
}

const ended: Ask = { cancel: () => undefined };
