/** The page that shows the cluster's events over time. */
import type { Moment } from "../../views/views.ts";
import { meaningOf } from "../../views/wording.ts";
import type { PageProps } from "../page.ts";
import { Card } from "../parts/card.tsx";
import { Elsewhere } from "../parts/elsewhere.tsx";
import { Moments } from "../parts/moments.tsx";
import { Shown } from "../parts/shown.tsx";
import { linkTo } from "../place.ts";
import { timeText } from "../texts.ts";
import { useView } from "../use-polled.ts";

export function TimelinePage({ choices: { node } }: PageProps) {
  return (
    <Shown asked={useView("timeline")}>
      {(moments) => (
        <>
          <Card title="By node">
            <Lanes moments={moments} />
          </Card>
          <Card title={node === undefined ? "Events" : `Events on ${node}`}>
            {node !== undefined && (
              <a class="corner" href="#timeline">
                Show all
              </a>
            )}
            <Moments
              moments={moments.filter((moment) => node === undefined || moment.node === node)}
            />
          </Card>
          <Elsewhere words={["timeline"]} path="admin/timeline" />
        </>
      )}
    </Shown>
  );
}

/**
 * Draws each node's events on a time axis. The axis ends at the last event rather than now, so that
 * hours of quiet do not squeeze all events into one spot.
 */
function Lanes({ moments }: { readonly moments: readonly Moment[] }) {
  const from = moments[0]?.at ?? 0;
  const spanMs = Math.max(2_000, (moments.at(-1)?.at ?? 0) - from);
  const nodes = [...new Set(moments.map(({ node }) => node))].sort();
  const markerOf = (moment: Moment) => {
    const { tone, text } = meaningOf(moment);
    const left = `${(100 * (moment.at - from)) / spanMs}%`;
    return <i class={tone} style={{ left }} title={`${timeText(moment.at)} ${text}`} />;
  };
  return (
    <div class="lanes">
      {nodes.map((node) => (
        <>
          <a href={linkTo("timeline", { node })}>{node}</a>
          <div class="lane" role="img" aria-label={`Events on ${node} over time`}>
            {moments.filter((moment) => moment.node === node).map(markerOf)}
          </div>
        </>
      ))}
      <p class="times">
        {[0, 0.5, 1].map((share) => (
          <span key={share}>{timeText(from + share * spanMs)}</span>
        ))}
      </p>
    </div>
  );
}
