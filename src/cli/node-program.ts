/** The exports of a user's module that a node uses: functions, and who may call them. */
import type { Functions } from "latticework";
import type { Authenticate } from "latticework/node";
import { functionsIn } from "../definition/function-set.ts";
import { isMarkedAsAuth } from "../model/auth-mark.ts";
import { UsageError } from "./usage-error.ts";

export interface NodeProgram {
  readonly functions: Functions;
  readonly auth?: Authenticate | undefined;
}

const likeAuth = /^auth(?:n|enticate|entication|enticator|ori[sz]e)?$/i;

/**
 * Picks the functions and the optional `auth` out of a module's exports.
 * @throws UsageError if the module exports no functions, or its `auth` under another name
 */
export function programOf(file: string, exported: Readonly<Record<string, unknown>>): NodeProgram {
  const auth = exported["auth"] as Authenticate | undefined;
  const misnamed =
    "auth" in exported
      ? undefined
      : Object.keys(exported).find((name) => isLikeAuth(name, exported[name]));
  if (misnamed !== undefined) {
    throw new UsageError(
      `${file} exports ${misnamed}, but only an export named auth authenticates callers: rename ` +
        "it, or add export const auth = undefined to let everybody in",
    );
  }
  const functions = functionsIn(exported);
  if (functions !== undefined) return { functions, auth };
  throw new UsageError(
    `${file} exports no functions: write export const cart = defineFunction({ … })`,
  );
}

function isLikeAuth(name: string, value: unknown): boolean {
  if (typeof value === "function") return likeAuth.test(name) || isMarkedAsAuth(value);
  // As in `export default { auth }`.
  return name === "default" && typeof (Object(value) as NodeProgram).auth === "function";
}
