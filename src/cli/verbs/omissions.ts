import { omissionsText } from "../../views/left-out-text.ts";
import type { OmissionsView } from "../../views/views.ts";
import type { Terminal } from "../terminal.ts";

/** Says what a search with `--partial` has left out, and returns whether there was anything. */
export function tellOmissions(terminal: Terminal, { leftOut, missing }: OmissionsView): boolean {
  const text = omissionsText({ leftOut, missing });
  if (text !== undefined) terminal.caveat({ leftOut, ...(missing?.length && { missing }) }, text);
  return text !== undefined;
}
