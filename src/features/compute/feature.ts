/** Adds `ctx.compute`. The code that starts the node passes in the thread pool. */
import type { ComputeOptions } from "../../definition/compute-options.ts";
import { active } from "../../runtime/context/member-checks.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import { compute, type ComputeServices } from "./compute.ts";

export function computeFeature(services: ComputeServices): Hooks {
  return {
    context: {
      compute:
        (turn) =>
        (module: unknown, input?: unknown, options: ComputeOptions = {}) =>
          compute(active(turn), services, { module, input, options }),
    },
  };
}
