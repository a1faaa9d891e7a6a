/** Shows the input of a task or the result of a step. */
import { printable } from "../../views/wording.ts";
import { Tree } from "./tree.tsx";

export function Recorded({
  title,
  text,
}: {
  readonly title: string;
  readonly text: string | undefined;
}) {
  if (text === "") return null;
  return (
    <div>
      <h3>{title}</h3>
      <div class="scroll recorded" role="group" aria-label={title} tabIndex={0}>
        {text === undefined
          ? "Hidden, because you may not read this key's state."
          : contentOf(text)}
      </div>
    </div>
  );
}

function contentOf(text: string) {
  try {
    return <Tree value={JSON.parse(text) as unknown} />;
  } catch {
    // The node cuts long values short, and they are then no longer JSON.
    return <code>{printable(text)}</code>;
  }
}
