import type { Finding } from "../../views/views.ts";
import { commandText } from "../texts.ts";

/** Lists passed checks, warnings and failed checks, with their advice. */
export function Findings({ findings }: { readonly findings: readonly Finding[] }) {
  return (
    <ul class="card findings">
      {findings.map(({ isGood, isWarning, what, advice, command }) => (
        <li key={what}>
          {isWarning ? (
            <span class="badge warning">check</span>
          ) : (
            <span class={isGood ? "badge good" : "badge bad"}>{isGood ? "good" : "to do"}</span>
          )}
          <div>
            {what}
            {advice !== undefined && (
              <p class="quiet">
                {advice}
                {command && ":"}
              </p>
            )}
            {command && <pre>{commandText(command)}</pre>}
          </div>
        </li>
      ))}
    </ul>
  );
}
