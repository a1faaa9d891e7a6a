/** The exports of a user's module that a node uses: functions, and who may call them. */
import type { Functions } from "latticework";
import type { Authenticate } from "latticework/node";
import { functionsIn } from "../definition/function-set.ts";
import { UsageError } from "./usage-error.ts";

export interface NodeProgram {
  readonly functions: Functions;
  readonly auth?: Authenticate | undefined;
}

const likeAuth = /^auth(?:n|enticate|entication|enticator|orize)?$/i;

/**
 * Picks the functions and the optional `auth` out of a module's exports.
 * @throws UsageError if the module exports no functions
 */
export function programOf(
  file: string,
  exported: Readonly<Record<string, unknown>>,
  warn: (warning: string) => void = process.emitWarning.bind(process),
): NodeProgram {
  const auth = exported["auth"] as Authenticate | undefined;
  const similar = Object.keys(exported).find(
    (name) => likeAuth.test(name) && typeof exported[name] === "function",
  );
  if (auth === undefined && similar !== undefined)
    warn(
      `callers are not authenticated: ${file} exports ${similar}, but only the name auth counts`,
    );
  const functions = functionsIn(exported);
  if (functions !== undefined) return { functions, auth };
  throw new UsageError(
    `${file} exports no functions: write export const cart = defineFunction({ … })`,
  );
}
