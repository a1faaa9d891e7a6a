import { base } from "../requests.ts";
import { commandText } from "../texts.ts";

/** Shows the CLI command and the JSON URL that return the data on the page. */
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
