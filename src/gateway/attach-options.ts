/** The options of `node.attach`. */
import { checkOptions } from "../definition/checks/options.ts";

export interface AttachOptions {
  /** The node handles requests for this path and all paths below it. @default "/lattice" */
  readonly path?: string | undefined;
}

const rules = {
  path: {
    wanted: 'one like "/lattice"',
    accepts: (value: unknown): value is string =>
      typeof value === "string" && /^(\/[\w.~-]+)+\/?$/.test(value),
    default: "/lattice",
  },
};

/**
 * Validates the options, and returns the path without a trailing slash.
 * @throws LatticeError `invalid_argument`
 */
export function checkAttachOptions(options: AttachOptions): string {
  const { path } = checkOptions("node.attach", options, rules, 'server, { path: "/lattice" }');
  return path.replace(/\/$/, "");
}
