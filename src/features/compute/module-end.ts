/** How the run of a module ended, as plain data that can be sent between threads. */
import { LatticeError, type ErrorCode } from "../../model/error.ts";

export type ModuleEnd =
  /** The function returned. `value` is the encoded result, or empty for `undefined`. */
  | { readonly type: "ok"; readonly value: Uint8Array }
  /**
   * The module cannot be loaded or has no default function, or the result is too large or cannot be
   * encoded.
   */
  | { readonly type: "refused"; readonly code: ErrorCode; readonly message: string }
  /** The module's function threw an error. */
  | {
      readonly type: "threw";
      readonly name: string;
      readonly message: string;
      readonly stack: string;
    };

/**
 * Returns the encoded result of a computation.
 * @throws LatticeError if it was refused, or a copy of the `Error` that the function threw
 */
export function resultOf(end: ModuleEnd): Uint8Array {
  switch (end.type) {
    case "ok":
      return end.value;
    case "refused":
      throw new LatticeError(end.code, `ctx.compute: ${end.message}`);
    case "threw": {
      const { name, message, stack } = end;
      throw Object.assign(new Error(message), { name, stack });
    }
  }
}
