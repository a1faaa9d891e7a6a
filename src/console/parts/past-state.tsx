/** Shows a key as the cluster's bucket has it at a chosen time, beside its state now. */
import { useId, useState } from "preact/hooks";
import {
  instantText,
  notRestoredText,
  rewindWarning,
  strandedText,
  undoText,
  type PastView,
  type Rewound,
} from "../../views/bucket-views.ts";
import { changesMax, changesOf } from "../../views/changes.ts";
import { changeRow } from "../../views/rows.ts";
import type { BucketView } from "../../views/views.ts";
import { linkTo, queryOf } from "../place.ts";
import { pathOf } from "../requests.ts";
import { secondOf } from "../texts.ts";
import { useOrders } from "../use-orders.tsx";
import { usePolled } from "../use-polled.ts";
import { usePreviousChange } from "../use-previous-change.tsx";
import { Card } from "./card.tsx";
import { Elsewhere } from "./elsewhere.tsx";
import { Shown } from "./shown.tsx";
import { Table } from "./table.tsx";
import { Tree } from "./tree.tsx";

interface PastProps {
  /** The key, and the chosen ISO time, if any. */
  readonly target: { readonly function: string; readonly key: string; readonly at?: string };
  /** The key's current state. */
  readonly now: unknown;
}

/** An instant never changes, and reading it costs requests to the store. */
const againMs = 86_400_000;

export function PastState({ target, now, bucket }: PastProps & { readonly bucket: BucketView }) {
  const { kept } = bucket;
  const id = useId();
  const [attemptCount, setAttemptCount] = useState(0);
  const show = (at: string): void => {
    if (at === target.at) setAttemptCount(attemptCount + 1);
    else location.hash = linkTo("state", { ...target, at });
  };
  const previous = usePreviousChange(`${target.function}/${target.key}`, target.at ?? "", show);
  return (
    <Card title="Earlier state">
      <p class="quiet">
        {kept === undefined
          ? "The bucket holds no instant yet."
          : `The bucket keeps ${secondOf(kept.oldestAt)} to ${secondOf(kept.newestAt)}.`}
      </p>
      <form
        class="fields"
        onSubmit={(event) => {
          event.preventDefault();
          show(instantText(Date.parse(event.currentTarget.querySelector("input")!.value)));
        }}
      >
        <div class="field time">
          <label for={id}>Local time</label>
          <TimeInput key={target.at} id={id} at={target.at} />
        </div>
        <button class="primary">Compare</button>
        {previous.button}
      </form>
      {previous.outcome}
      {target.at !== undefined && (
        <Comparison key={`${target.at} ${attemptCount}`} target={target} now={now} />
      )}
    </Card>
  );
}

function TimeInput({ id, at }: { readonly id: string; readonly at: string | undefined }) {
  // The value is computed once, or every change of the key would erase what the user is typing.
  const [local] = useState(() =>
    new Date(at === undefined ? Date.now() : Math.ceil(Date.parse(at) / 1_000) * 1_000)
      .toLocaleString("sv-SE")
      .replace(" ", "T"),
  );
  return <input id={id} type="datetime-local" step={1} required defaultValue={local} />;
}

function Comparison({ target: { function: functionName, key, at = "" }, now }: PastProps) {
  const name = `${functionName}/${key}`;
  const path = pathOf("admin", "past", name) + queryOf({ at });
  const { give, isBusy, outcome } = useOrders();
  const rewind = (to: number): void =>
    void give({
      path: pathOf("admin", "rewind", name) + queryOf({ to: instantText(to) }),
      warning: rewindWarning(name, to),
      done: ({ undoAt, warning, notRestored }: Rewound) => {
        let done = warning === undefined ? "Rewound." : `Rewound, but ${warning}.`;
        if (notRestored !== undefined) done += ` ${notRestoredText(notRestored)}`;
        return undoAt === undefined ? done : `${done} ${undoText(undoAt)}.`;
      },
    });
  return (
    <Shown asked={usePolled<PastView>(path, againMs)}>
      {(past) =>
        past.state === undefined ? (
          <p role="status">The key had no state at {secondOf(past.at)}.</p>
        ) : (
          <>
            {past.stranded && <p class="notice warning">{strandedText(past.stranded)}</p>}
            <Differences past={past} now={now} />
            <p class="links">
              <button disabled={isBusy} onClick={() => rewind(past.at)}>
                Rewind to {secondOf(past.at)}
              </button>
            </p>
            {outcome}
            <Elsewhere words={["state", "get", name, "--at", at]} path={path} />
          </>
        )
      }
    </Shown>
  );
}

function Differences({ past, now }: { readonly past: PastView; readonly now: unknown }) {
  const changes = changesOf(past.state, now);
  const changed = changes.map(({ path }) => path);
  const rows = changes.map(changeRow);
  return (
    <>
      <div class="columns">
        <div>
          <h3 class="subtitle">At {secondOf(past.at)}</h3>
          <Tree value={past.state} changed={changed} />
        </div>
        <div>
          <h3 class="subtitle">Now</h3>
          <Tree value={now} changed={changed} />
        </div>
      </div>
      <Table
        label="Changes since then"
        rows={rows.map(({ field, before, after }) => ({ field, earlier: before, now: after }))}
        empty="No differences."
        cells={{ earlier: (text) => <del>{text}</del>, now: (text) => <ins>{text}</ins> }}
      />
      <p class="quiet">
        {changes.length === changesMax && `These are the first ${changesMax} differences. `}
        Tables are compared only by their size.
      </p>
    </>
  );
}
