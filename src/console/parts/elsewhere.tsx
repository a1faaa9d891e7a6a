import { base } from "../requests.ts";
import { commandText } from "../texts.ts";

/** The command and the address that give the same view. */
export function Elsewhere(props: { readonly words: readonly string[]; readonly path: string }) {
  return (
    <p class="elsewhere">
      <span>
        Command <code>{commandText(props.words)}</code>
      </span>
      <span>
        JSON <code>{base + props.path}</code>
      </span>
    </p>
  );
}
