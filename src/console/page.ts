/** The props that every page of the console receives. */
import type { Overview, Visitor } from "../views/views.ts";
import type { Choices } from "./place.ts";
import type { Asked } from "./use-source.ts";

export interface PageProps {
  readonly visitor: Extract<Visitor, { id: string }>;
  readonly choices: Choices;
  readonly overview: Asked<Overview>;
  /** The cluster overviews polled in the last few minutes, oldest first. */
  readonly samples: readonly Sample[];
  /** The cluster's functions. Empty if the visitor lacks the `observe` grant. */
  readonly functions: readonly KnownFunction[];
}

export interface Sample extends Overview {
  readonly at: number;
}

/** The fields of an `/admin/functions` entry that the console uses. */
export interface KnownFunction {
  readonly name: string;
  readonly isStateless: boolean;
  readonly handlers: readonly string[];
  readonly queries: readonly string[];
}
