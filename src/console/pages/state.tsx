/** The page that lists a function's keys, shows a key's live state and compares its copies. */
import { migrationFailureText } from "../../views/left-out-text.ts";
import { copyDifferenceRows, copyRow } from "../../views/rows.ts";
import type { BucketView, CopyView, KeysView } from "../../views/views.ts";
import type { PageProps } from "../page.ts";
import { Card } from "../parts/card.tsx";
import { Choice, ChoiceForm } from "../parts/choice.tsx";
import { Elsewhere } from "../parts/elsewhere.tsx";
import { LiveValue } from "../parts/live-value.tsx";
import { PastState } from "../parts/past-state.tsx";
import { PendingWorkCard } from "../parts/pending-work.tsx";
import { Shown } from "../parts/shown.tsx";
import { TableRows, tablesIn } from "../parts/table-rows.tsx";
import { Table } from "../parts/table.tsx";
import { Tree } from "../parts/tree.tsx";
import { linkTo, type Choices } from "../place.ts";
import { pathOf } from "../requests.ts";
import { timeText } from "../texts.ts";
import { useLive } from "../use-live.ts";
import { seldomMs, usePolled, useView } from "../use-polled.ts";
import type { Asked } from "../use-source.ts";

interface Target {
  readonly function: string;
  readonly key: string;
}

export function StatePage({ choices, functions, visitor, overview }: PageProps) {
  const names = functions.filter(({ isStateless }) => !isStateless).map(({ name }) => name);
  const { function: name = names[0] ?? "", key = "", prefix = "" } = choices;
  return (
    <>
      <div class="card">
        <ChoiceForm page="state" action="Show">
          <Choice label="Function" name="function" value={name} options={names} />
          <Choice label="Key" name="key" value={key} />
          <Choice label="Or keys that start with" name="prefix" value={prefix} />
        </ChoiceForm>
      </div>
      {name !== "" &&
        (key === "" ? (
          <Keys name={name} choices={choices} />
        ) : (
          <State
            target={{ ...choices, function: name, key }}
            visitor={visitor}
            bucket={overview.value?.bucket}
          />
        ))}
    </>
  );
}

function Keys({ name, choices }: { readonly name: string; readonly choices: Choices }) {
  const { prefix = "", after = "" } = choices;
  const query = prefix + after === "" ? "" : `?${String(new URLSearchParams({ prefix, after }))}`;
  const path = pathOf("fn", name) + query;
  const link = (more: Choices): string => linkTo("state", { ...choices, function: name, ...more });
  return (
    <>
      <Card title={`Keys of ${name}`}>
        <Shown asked={usePolled<KeysView>(path, seldomMs)}>
          {({ keys, hasMore }) => (
            <>
              {keys.length === 0 && <p class="quiet">No matching key has state.</p>}
              <p class="links">
                {after !== "" && <a href={link({ after: "" })}>First keys</a>}
                {hasMore && <a href={link({ after: keys.at(-1)! })}>Next keys</a>}
              </p>
              <ul class="keys">
                {keys.map((key) => (
                  <li key={key}>
                    <a href={link({ key })}>{key}</a>
                  </li>
                ))}
              </ul>
            </>
          )}
        </Shown>
      </Card>
      <Elsewhere words={prefix === "" ? ["keys", name] : ["keys", name, prefix]} path={path} />
    </>
  );
}

interface StateProps extends Pick<PageProps, "visitor"> {
  readonly target: Target;
  readonly bucket: BucketView | undefined;
}

function State({ target, visitor, bucket }: StateProps) {
  const name = `${target.function}/${target.key}`;
  const path = pathOf("fn", target.function, target.key);
  const asked = useLive(path);
  // An operator may see pending work even if the state itself is hidden.
  const mayInspect = visitor.mayObserve && (visitor.mayOperate || asked.value !== undefined);
  const showsCopies = visitor.mayObserve && asked.value !== undefined;
  const copiesPath = pathOf("admin", "copies", target.function, target.key);
  const copies = usePolled<readonly CopyView[]>(showsCopies ? copiesPath : undefined);
  return (
    <>
      <p class="links">
        <a href={linkTo("state", { ...target, key: "" })}>Other keys</a>
        <a href={linkTo("playground", target)}>Call it</a>
        {visitor.mayObserve && (
          <a href={linkTo("tasks", { function: target.function, key: target.key })}>
            Current and failed tasks
          </a>
        )}
        {visitor.mayObserve && <a href={linkTo("ring", target)}>Find it on the ring</a>}
      </p>
      {mayInspect && <MigrationNotice name={name} />}
      <EmptyNotice copies={copies.value} />
      <Shown asked={asked}>
        {(live) => (
          <>
            <LiveValue title={name} live={live} />
            <Elsewhere words={["state", "get", name]} path={path} />
            {tablesIn(live.state).map((table) => (
              <TableRows key={`${path}/${table}`} target={target} table={table} />
            ))}
            {bucket && visitor.mayOperate && (
              <PastState key={name} target={target} now={live.state} bucket={bucket} />
            )}
          </>
        )}
      </Shown>
      {visitor.mayObserve && <StoredState target={target} path={copiesPath} watch={asked} />}
      {mayInspect && <PendingWorkCard key={name} target={target} mayOperate={visitor.mayOperate} />}
      {showsCopies && <Copies name={name} path={copiesPath} asked={copies} />}
    </>
  );
}

interface StoredStateProps {
  readonly target: Target;
  readonly path: string;
  readonly watch: Asked<unknown>;
}

/** Shows the state as it is stored if its watch has failed because that does not fit the code. */
function StoredState({ target, path, watch }: StoredStateProps) {
  const isMisfit = watch.problem?.code === "handler_error";
  const copies = usePolled<readonly CopyView[]>(isMisfit ? `${path}?state` : undefined).value;
  const state = copies?.find(({ held }) => held?.state !== undefined)?.held!.state;
  if (state === undefined) return null;
  return (
    <>
      <Card title="As it is stored">
        <Tree value={state} />
      </Card>
      {tablesIn(state).map((table) => (
        <TableRows key={`${path}/${table}`} target={target} table={table} />
      ))}
    </>
  );
}

function MigrationNotice({ name }: { readonly name: string }) {
  const failure = useView("inspect", name).value?.migrationFailure;
  return failure ? <p class="notice warning">{migrationFailureText(failure)}</p> : null;
}

function EmptyNotice({ copies }: { readonly copies: readonly CopyView[] | undefined }) {
  if (copies?.find(({ role }) => role === "primary")?.held?.stateBytes !== 0) return null;
  return (
    <p class="notice warning">
      This key was never written, was deleted or has expired. These are its initial values.
    </p>
  );
}

interface CopiesProps {
  readonly name: string;
  readonly path: string;
  readonly asked: Asked<readonly CopyView[]>;
}

function Copies({ name, path, asked }: CopiesProps) {
  return (
    <>
      <Card title="Copies">
        <Shown asked={asked}>
          {(copies) => (
            <>
              <Table
                label="Copies"
                rows={copies.map((copy) => copyRow(copy, timeText))}
                cells={{
                  differs: (text) => (
                    <span class={text === "no" ? "badge good" : "badge warning"}>{text}</span>
                  ),
                }}
              />
              <p class="quiet">Copies may differ briefly while the key is being updated.</p>
              <Table label="Differences" rows={copyDifferenceRows(copies)} />
            </>
          )}
        </Shown>
      </Card>
      <Elsewhere words={["state", "diff", name]} path={path} />
    </>
  );
}
