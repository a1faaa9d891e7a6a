/** Lists the sent calls that their target refused, each with buttons to redeliver or discard it. */
import { useState } from "preact/hooks";
import { refusalText } from "../../views/failure-rows.ts";
import type { RefusedSendView } from "../../views/views.ts";
import { printable } from "../../views/wording.ts";
import { linkToKey } from "../place.ts";
import { pathOf, problemOf, request, type Problem } from "../requests.ts";
import { timeText } from "../texts.ts";
import { Failure } from "./shown.tsx";

interface RefusedSendsProps {
  readonly sends: readonly RefusedSendView[];
  readonly mayOperate: boolean;
}

export function RefusedSends({ sends, mayOperate }: RefusedSendsProps) {
  const [outcome, setOutcome] = useState<string | Problem>("");
  // Handled sends stay listed until the next poll, so their buttons are disabled meanwhile.
  const [taken, setTaken] = useState<readonly string[]>([]);
  const give = (order: "redeliver" | "discard", send: RefusedSendView): void => {
    const question = `${refusalText(send)}\n\nDiscard it? It will never be delivered.`;
    if (order === "discard" && !confirm(question)) return;
    const name = nameOf(send);
    setOutcome("");
    setTaken((names) => [...names, name]);
    request(`${pathOf("admin", order, send.sender)}?id=${send.id}`, { method: "POST" }).then(
      () =>
        setOutcome(
          order === "discard"
            ? `Discarded ${name}.`
            : `Sent ${name} again. If it is refused again, it will reappear with a new id.`,
        ),
      (error: unknown) => {
        setTaken((names) => names.filter((other) => other !== name));
        setOutcome(problemOf(error));
      },
    );
  };
  const button = (label: string, order: Parameters<typeof give>[0], send: RefusedSendView) => (
    <button
      aria-label={`${label} ${nameOf(send)}`}
      disabled={taken.includes(nameOf(send))}
      onClick={() => give(order, send)}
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
      {typeof outcome !== "string" && <Failure problem={outcome} />}
      {typeof outcome === "string" && outcome !== "" && (
        <p class="notice good" role="status">
          {outcome}
        </p>
      )}
    </>
  );
}

function nameOf({ sender, id }: RefusedSendView): string {
  return `${id} of ${printable(sender)}`;
}
