/**
 * Lists the calls that were quarantined for blocking a node, each with its stack trace and a button
 * to release it.
 */
import { quarantineText, releaseTarget } from "../../views/quarantine-text.ts";
import type { QuarantinedCallView } from "../../views/views.ts";
import { printable } from "../../views/wording.ts";
import { pathOf } from "../requests.ts";
import { timeText } from "../texts.ts";
import { useOrders } from "../use-orders.tsx";
import { useView } from "../use-polled.ts";
import { Card } from "./card.tsx";
import { Shown } from "./shown.tsx";

export function QuarantinedCalls({ mayOperate }: { readonly mayOperate: boolean }) {
  const { give, outcome } = useOrders();
  const release = (call: QuarantinedCallView): void => {
    const risk = "Release it? Unless the cause is fixed, it will block another node.";
    void give({
      path: pathOf("admin", "release", releaseTarget(call)),
      warning: `${quarantineText(call)}\n\n${risk}`,
      done: `Released ${printable(releaseTarget(call))}.`,
    });
  };
  const entry = (call: QuarantinedCallView) => (
    <li key={call.id}>
      <div>
        {quarantineText(call)}
        <p class="quiet">{timeText(call.at)}</p>
        {call.stack && <pre>{call.stack.map(printable).join("\n")}</pre>}
      </div>
      {mayOperate && (
        <p class="links">
          <button
            aria-label={`Release ${printable(releaseTarget(call))}`}
            onClick={() => release(call)}
          >
            Release
          </button>
        </p>
      )}
    </li>
  );
  return (
    <Card title="Quarantined calls">
      <Shown asked={useView("quarantine")}>
        {({ calls }) =>
          calls.length === 0 ? (
            <p class="quiet">No call is quarantined.</p>
          ) : (
            <ul class="scroll entries" aria-label="Quarantined calls" tabIndex={0}>
              {calls.map(entry)}
            </ul>
          )
        }
      </Shown>
      {outcome}
    </Card>
  );
}
