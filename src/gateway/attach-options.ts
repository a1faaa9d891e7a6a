/** The options of `node.attach`. */
import { checkOptions } from "../definition/checks/options.ts";

export interface AttachOptions {
  /** What comes at and below this path goes to the node. @default "/lattice" */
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

/** The path, without a slash at its end. @throws LatticeError `invalid_argument` */
export function checkAttachOptions(options: AttachOptions): string {
  const { path } = checkOptions("node.attach", options, rules, 'server, { path: "/lattice" }');
  return path.replace(/\/$/, "");
}
