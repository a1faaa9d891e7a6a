/**
 * The page for trying out calls. Opening its URL never makes a call, because a link must not change
 * state.
 */
import { useState } from "preact/hooks";
import { rounded } from "../../views/wording.ts";
import type { PageProps } from "../page.ts";
import { Card } from "../parts/card.tsx";
import { Choice } from "../parts/choice.tsx";
import { InputForm } from "../parts/input-form.tsx";
import { LiveValue } from "../parts/live-value.tsx";
import { Failure, Shown } from "../parts/shown.tsx";
import { Tree } from "../parts/tree.tsx";
import { linkTo, type Choices } from "../place.ts";
import { pathOf, problemOf, request, type Problem } from "../requests.ts";
import { exampleText, schemaOf, type OpenApi } from "../schemas.ts";
import { snippetsOf, type Call } from "../snippets.ts";
import { useLive } from "../use-live.ts";
import { seldomMs, usePolled } from "../use-polled.ts";

type Outcome =
  | { readonly type: "waiting" }
  | { readonly type: "answered"; readonly value: unknown; readonly ms: number }
  | { readonly type: "failed"; readonly problem: Problem };

interface Watch {
  readonly title: string;
  readonly path: string;
}

export function PlaygroundPage(props: PageProps) {
  const { visitor, choices, functions } = props;
  const { functionName, key, operation, operations, isQuery } = chosenOf(props);
  const api = usePolled<OpenApi>(visitor.mayObserve ? "openapi.json" : undefined, seldomMs);
  const schema = schemaOf(api.value, functionName, operation);
  const [inputs, setInputs] = useState<Readonly<Record<string, string>>>({});
  const [outcome, setOutcome] = useState<Outcome>();
  const [watch, setWatch] = useState<Watch>();
  const inputName = `${functionName}/${operation}`;
  const input = inputs[inputName] ?? exampleText(schema);
  const call = { functionName, key, operation, input: input.trim() };
  const hasTarget = functionName !== "" && key !== "";
  const choose = (more: Choices): void =>
    location.replace(linkTo("playground", { ...choices, ...more }));
  const submit = (event: Event): void => {
    event.preventDefault();
    if (outcome?.type === "waiting") return;
    setOutcome({ type: "waiting" });
    void outcomeOf(call).then(setOutcome);
  };
  return (
    <>
      <div class="columns">
        <Card title="Call">
          <form class="stack" onSubmit={submit}>
            <div class="fields">
              <Choice
                label="Function"
                name="function"
                value={functionName}
                options={functions.map(({ name }) => name)}
                onChange={(name) => choose({ function: name, operation: "" })}
              />
              <Choice
                label="Key"
                name="key"
                value={key}
                onChange={(text) => choose({ key: text })}
              />
              <Choice
                label="Operation"
                name="operation"
                value={operation}
                options={operations}
                onChange={(name) => choose({ operation: name })}
              />
            </div>
            <InputForm
              schema={schema}
              text={input}
              onChange={(text) => setInputs({ ...inputs, [inputName]: text })}
            />
            <p class="links">
              <button class="primary" disabled={!hasTarget || operation === ""}>
                Call
              </button>
              <button
                type="button"
                disabled={!hasTarget}
                onClick={() => setWatch(watchOf(call, isQuery))}
              >
                Watch the {isQuery ? "query" : "state"}
              </button>
              <span class="quiet">
                {hasTarget ? "Calls affect live data." : "Enter a key first."}
              </span>
            </p>
          </form>
          <div class="stack" role="status">
            {outcome && <Result outcome={outcome} />}
          </div>
        </Card>
        <Snippets call={call} needsToken={visitor.id !== ""} />
      </div>
      {watch && <Watched {...watch} />}
    </>
  );
}

function chosenOf({ choices, functions }: PageProps) {
  const { function: functionName = functions[0]?.name ?? "", key = "" } = choices;
  const { handlers = [], queries = [] } = functions.find(({ name }) => name === functionName) ?? {};
  const operations = [...handlers, ...queries];
  const { operation = operations[0] ?? "" } = choices;
  return { functionName, key, operation, operations, isQuery: queries.includes(operation) };
}

async function outcomeOf({ functionName, key, operation, input }: Call): Promise<Outcome> {
  const startedAt = performance.now();
  try {
    const answer = await request(pathOf("fn", functionName, key, operation), {
      method: "POST",
      body: input,
    });
    const value: unknown = answer.status === 204 ? undefined : await answer.json();
    return { type: "answered", value, ms: performance.now() - startedAt };
  } catch (error) {
    return { type: "failed", problem: problemOf(error) };
  }
}

function watchOf({ functionName, key, operation, input }: Call, isQuery: boolean): Watch {
  const title = `${functionName}/${key}`;
  if (!isQuery) return { title, path: pathOf("fn", functionName, key) };
  const path = `${pathOf("fn", functionName, key, operation)}?input=${encodeURIComponent(input)}`;
  return { title: `${title} ${operation}`, path };
}

function Result({ outcome }: { readonly outcome: Outcome }) {
  if (outcome.type === "waiting")
    return (
      <p class="quiet" aria-busy="true">
        Calling …
      </p>
    );
  if (outcome.type === "failed") {
    const { problem } = outcome;
    return (
      <Failure
        problem={problem}
        note={problem.indeterminate === true && "The call may have taken effect."}
      />
    );
  }
  return (
    <>
      <p class="notice good">
        Answered in {rounded(outcome.ms)} ms{outcome.value === undefined && ", with no result"}
      </p>
      {outcome.value !== undefined && <Tree value={outcome.value} />}
    </>
  );
}

function Snippets({ call, needsToken }: { readonly call: Call; readonly needsToken: boolean }) {
  return (
    <Card title="The same call in code">
      {Object.entries(snippetsOf({ ...call, key: call.key || "KEY" }, needsToken)).map(
        ([title, text]) => (
          <div key={title}>
            <h3>{title}</h3>
            <pre>{text}</pre>
          </div>
        ),
      )}
    </Card>
  );
}

function Watched({ title, path }: Watch) {
  return <Shown asked={useLive(path)}>{(live) => <LiveValue title={title} live={live} />}</Shown>;
}
