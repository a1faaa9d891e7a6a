/** Draws a task's steps as bars on a time axis. Each row opens to show its result or error. */
import { useState } from "preact/hooks";
import type { StepView, TaskDetailView } from "../../views/task-views.ts";
import { counted, printable } from "../../views/wording.ts";
import { elapsedText, timeText } from "../texts.ts";
import { timeScale, type Span, type TimeScale } from "../time-scale.ts";
import { Card } from "./card.tsx";
import { Facts } from "./facts.tsx";
import { Recorded } from "./recorded.tsx";
import { ErrorText, StatusBadge, tones } from "./task-marks.tsx";

const pageLength = 25;

export function StepTimeline({ task }: { readonly task: TaskDetailView }) {
  const [search, setSearch] = useState("");
  const [shownCount, setShownCount] = useState(pageLength);
  const found = task.steps.filter(({ name, state }) =>
    `${name} ${state}`.toLowerCase().includes(search.toLowerCase()),
  );
  const steps = found.slice(-shownCount);
  return (
    <Card title={counted(task.stepCount, "step")}>
      {task.steps.length > pageLength && (
        <div class="fields">
          <label class="field">
            Find steps by name or status
            <input type="search" onInput={(event) => setSearch(event.currentTarget.value)} />
          </label>
          <button
            disabled={steps.length === found.length}
            onClick={() => setShownCount(shownCount * 4)}
          >
            Show earlier steps
          </button>
        </div>
      )}
      {steps.length < task.stepCount && (
        <p class="quiet" role="status">
          {search === "" ? "Showing" : `Found ${counted(found.length, "step")}, showing`} the latest{" "}
          {steps.length}.
          {task.steps.length < task.stepCount &&
            ` Only the latest ${counted(task.steps.length, "step")} can be viewed.`}
        </p>
      )}
      {steps.length > 0 && <Bars task={task} steps={steps} />}
    </Card>
  );
}

function Bars({
  task,
  steps,
}: {
  readonly task: TaskDetailView;
  readonly steps: readonly StepView[];
}) {
  const now = task.failedAt ?? task.now;
  const spans = steps.map((step) => spanOf(step, now));
  const known = spans.filter((span) => span !== undefined);
  const scale = known.length > 0 ? timeScale(known) : undefined;
  return (
    <>
      <div class="steps">
        {scale && (
          <div class="step-row" aria-hidden="true">
            <span class="times">
              {[0, 0.25, 0.5, 0.75, 1].map((position) => (
                <span key={position}>+{elapsedText(scale.timeAt(position) - task.startedAt)}</span>
              ))}
            </span>
          </div>
        )}
        {steps.map((step, index) => (
          <Step
            key={step.name}
            step={step}
            span={spans[index]}
            scale={scale}
            isCurrent={step.name === task.step}
          />
        ))}
      </div>
      {scale?.isFolded && (
        <p class="quiet">Long waits and pauses are drawn shorter than they are.</p>
      )}
      {known.length < steps.length && (
        <p class="quiet">Steps without a bar have no recorded times.</p>
      )}
    </>
  );
}

/** A sleep extends to its planned end. Any other unfinished step extends to `now`. */
function spanOf(step: StepView, now: number): Span | undefined {
  const { startedAt: from, endedAt, until, state, kind } = step;
  if (from === undefined) return undefined;
  const to = endedAt ?? (state === "sleeping" ? until : undefined) ?? now;
  return { from, to: Math.max(from, to), isExact: kind === "step" || kind === "call" };
}

interface StepProps {
  readonly step: StepView;
  readonly span: Span | undefined;
  readonly scale: TimeScale | undefined;
  readonly isCurrent: boolean;
}

function Step({ step, span, scale, isCurrent }: StepProps) {
  const { name, state, attempts = 1 } = step;
  const [isOpen, setOpen] = useState(isCurrent);
  const percent = (at: number): number => 100 * scale!.positions.get(at)!;
  return (
    <details open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary class="step-row">
        <span class="step-name">
          <span class="clipped">{printable(name)}</span>
          {attempts > 1 && <span class="badge warning">{attempts} attempts</span>}
        </span>
        <StatusBadge status={state} />
        <span class="duration">{span && elapsedText(span.to - span.from)}</span>
        <span class={`track ${tones[state]}`}>
          {span && (
            <i
              class={span.isExact ? "" : "wait"}
              style={{ left: `${percent(span.from)}%`, right: `${100 - percent(span.to)}%` }}
            />
          )}
        </span>
      </summary>
      {isOpen && <StepDetails step={step} />}
    </details>
  );
}

function StepDetails({ step }: { readonly step: StepView }) {
  const { startedAt, endedAt, until, error } = step;
  return (
    <div class="stack">
      <Facts
        facts={{
          Name: step.name,
          Kind: step.kind,
          Started: startedAt && timeText(startedAt),
          Ended: endedAt && timeText(endedAt),
          [step.state === "retrying" ? "Next attempt" : "Until"]: until && timeText(until),
          Attempts: step.attempts,
        }}
      />
      {error && (
        <div class="notice bad">
          <ErrorText error={error} />
          {step.causes?.map((cause, index) => (
            <p key={index}>
              <span class="quiet">Caused by</span> {printable(cause)}
            </p>
          ))}
        </div>
      )}
      {step.state === "done" && <Recorded title="Result" text={step.result} />}
    </div>
  );
}
