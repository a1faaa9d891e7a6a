/** The frame around every page: the menu, the cluster's health and the signed-in user. */
import { useEffect, useRef, useState } from "preact/hooks";
import type { Overview } from "../views/views.ts";
import { counted } from "../views/wording.ts";
import type { KnownFunction, PageProps, Sample } from "./page.ts";
import { DoctorPage } from "./pages/doctor.tsx";
import { FailuresPage } from "./pages/failures.tsx";
import { FunctionsPage } from "./pages/functions.tsx";
import { NodesPage } from "./pages/nodes.tsx";
import { OverviewPage } from "./pages/overview.tsx";
import { PlaygroundPage } from "./pages/playground.tsx";
import { RingPage } from "./pages/ring.tsx";
import { SearchPage } from "./pages/search.tsx";
import { SlowPage } from "./pages/slow.tsx";
import { StatePage } from "./pages/state.tsx";
import { TasksPage } from "./pages/tasks.tsx";
import { TimelinePage } from "./pages/timeline.tsx";
import { UsagePage } from "./pages/usage.tsx";
import { usePlace } from "./place.ts";
import { switchToken, token } from "./requests.ts";
import { seldomMs, usePolled } from "./use-polled.ts";

const pages = [
  { title: "Overview", Page: OverviewPage },
  { title: "Ring", Page: RingPage },
  { title: "Nodes", Page: NodesPage },
  { title: "Timeline", Page: TimelinePage },
  { title: "Functions", Page: FunctionsPage },
  { title: "Slow", Page: SlowPage },
  { title: "Tasks", Page: TasksPage },
  { title: "Usage", Page: UsagePage },
  { title: "Failures", Page: FailuresPage },
  { title: "State", Page: StatePage, isForAll: true },
  { title: "Search", Page: SearchPage, isForAll: true },
  { title: "Playground", Page: PlaygroundPage, isForAll: true },
  { title: "Doctor", Page: DoctorPage },
].map((page) => ({ ...page, name: page.title.toLowerCase() }));

const samplesKeptMs = 300_000;

interface FrameProps extends Pick<PageProps, "visitor"> {
  /** Shows the form that asks for a token. */
  readonly signIn: () => void;
}

export function Frame({ visitor, signIn }: FrameProps) {
  const { mayObserve } = visitor;
  // Without `auth`, everybody is nameless and may do everything, so a token would change nothing.
  const isOpen = visitor.id === "" && visitor.mayOperate;
  const { page, choices } = usePlace();
  const overview = usePolled<Overview>(mayObserve ? "admin/overview" : undefined);
  const { value: functions = [] } = usePolled<KnownFunction[]>(
    mayObserve ? "admin/functions" : undefined,
    seldomMs,
  );
  const samples = useSamples(overview.value);
  const allowed = pages.filter(({ isForAll }) => mayObserve || isForAll === true);
  const current = pages.find(({ name }) => name === page) ?? allowed[0]!;
  const heading = useRef<HTMLHeadingElement>(null);
  useEffect(() => {
    document.title = `${current.title} · Latticework`;
    scrollTo(0, 0);
    // Move the keyboard focus into the new page, as a page load would.
    if (page !== "") heading.current?.focus({ preventScroll: true });
  }, [current, choices.id]);
  return (
    <>
      <header>
        <strong class="brand">
          <svg viewBox="0 0 16 16" aria-hidden="true">
            <path d="M1 6l9 9M6 1l9 9M1 10l9-9M6 15l9-9" />
          </svg>
          Latticework
        </strong>
        <nav aria-label="Pages">
          {allowed.map(({ name, title }) => (
            <a key={name} href={`#${name}`} aria-current={name === current.name && "page"}>
              {title}
            </a>
          ))}
        </nav>
        <div class="who">
          <Health overview={overview} />
          {visitor.id}
          {token !== null && <button onClick={() => switchToken(null)}>Sign out</button>}
          {token === null && !isOpen && <button onClick={signIn}>Sign in</button>}
        </div>
      </header>
      <main>
        <h1 ref={heading} tabIndex={-1}>
          {current.title}
        </h1>
        {allowed.includes(current) ? (
          <current.Page {...{ visitor, choices, overview, samples, functions }} />
        ) : (
          <p class="notice warning" role="alert">
            This page requires the <code>observe</code> grant.
          </p>
        )}
      </main>
    </>
  );
}

function Health({ overview: { value, problem } }: Pick<PageProps, "overview">) {
  if (problem !== undefined) return <span class="badge bad">no answer</span>;
  if (value === undefined) return null;
  return (
    <a class={value.healthy ? "badge good" : "badge bad"} href="#overview">
      {value.cluster}: {value.healthy ? "healthy" : counted(value.troubles.length, "problem")}
    </a>
  );
}

function useSamples(overview: Overview | undefined): readonly Sample[] {
  const [samples, setSamples] = useState<readonly Sample[]>([]);
  useEffect(() => {
    if (overview === undefined) return;
    const at = Date.now();
    setSamples((old) => [
      ...old.filter((each) => each.at > at - samplesKeptMs),
      { ...overview, at },
    ]);
  }, [overview]);
  return samples;
}
