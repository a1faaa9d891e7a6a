/** Lists the sent calls that their target refused, each with buttons to redeliver or discard it. */
import { useState } from "preact/hooks";
import { refusalText } from "../../views/failure-rows.ts";
import type { RefusedSendView } from "../../views/views.ts";
import { printable } from "../../views/wording.ts";
import { linkToKey } from "../place.ts";
import { pathOf } from "../requests.ts";
import { timeText } from "../texts.ts";
import { useOrders } from "../use-orders.tsx";

interface RefusedSendsProps {
  readonly sends: readonly RefusedSendView[];
  readonly mayOperate: boolean;
}

export function RefusedSends({ sends, mayOperate }: RefusedSendsProps) {
  const orders = useOrders();
  // Handled sends stay listed until the next poll, so their buttons are disabled meanwhile.
  const [taken, setTaken] = useState<readonly string[]>([]);
  const give = async (order: "redeliver" | "discard", send: RefusedSendView): Promise<void> => {
    const name = nameOf(send);
    const texts = {
      redeliver: {
        done: `Sent ${name} again. If it is refused again, it will reappear with a new id.`,
      },
      discard: {
        warning: `${refusalText(send)}\n\nDiscard it? It will never be delivered.`,
        done: `Discarded ${name}.`,
      },
    };
    const path = `${pathOf("admin", order, send.sender)}?id=${send.id}`;
    setTaken((names) => [...names, name]);
    const isDone = await orders.give({ path, ...texts[order] });
    if (!isDone) setTaken((names) => names.filter((other) => other !== name));
  };
  const button = (label: string, order: Parameters<typeof give>[0], send: RefusedSendView) => (
    <button
      aria-label={`${label} ${nameOf(send)}`}
      disabled={taken.includes(nameOf(send))}
      onClick={() => void give(order, send)}
    >
      {label}
    </button>
  );
  return (
    <>
      {sends.length > 0 && (
        <ul class="scroll entries" aria-label="Refused sends" tabIndex={0}>
          {sends.map((send) => (
            <li key={nameOf(send)}>
              <div>
                {refusalText(send)}
                <p class="links quiet">
                  <span>{timeText(send.at)}</span>
                  <code>{send.code}</code>
                  <span>
                    id <code>{send.id}</code>
                  </span>
                  {send.input && (
                    <span>
                      input <code>{printable(send.input)}</code>
                    </span>
                  )}
                  <a href={linkToKey(send.sender)}>Sender</a>
                  {send.target.includes("/") && <a href={linkToKey(send.target)}>Target</a>}
                </p>
              </div>
              {mayOperate && (
                <p class="links">
                  {button("Redeliver", "redeliver", send)}
                  {button("Discard", "discard", send)}
                </p>
              )}
            </li>
          ))}
        </ul>
      )}
      {orders.outcome}
    </>
  );
}

function nameOf({ sender, id }: RefusedSendView): string {
  return `${id} of ${printable(sender)}`;
}
