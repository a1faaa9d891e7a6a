/** What every page is given. */
import type { Overview, Visitor } from "../views/views.ts";
import type { Choices } from "./place.ts";
import type { Asked } from "./use-source.ts";

export interface PageProps {
  readonly visitor: Extract<Visitor, { id: string }>;
  readonly choices: Choices;
  readonly overview: Asked<Overview>;
  /** The overviews since the console was opened, the oldest first. */
  readonly samples: readonly Sample[];
  /** None for whoever may not observe. */
  readonly functions: readonly KnownFunction[];
}

export interface Sample extends Overview {
  readonly at: number;
}

/** As far as the console reads `/admin/functions`. */
export interface KnownFunction {
  readonly name: string;
  readonly isStateless: boolean;
  readonly handlers: readonly string[];
  readonly queries: readonly string[];
}
