import type { Kind } from "../definition/kinds.ts";

/** The descriptor of a field of any kind. */
export type AnyKind = Kind<unknown, unknown, unknown>;
