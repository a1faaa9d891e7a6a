/**
 * Draws the ring, with one arc per node for the partitions that it leads. Outer bars show each
 * partition's call rate, and inner ticks mark the partitions that moved most recently.
 */
import { sum } from "../../views/sum.ts";
import type { RingView } from "../../views/views.ts";
import { cellText } from "../texts.ts";
import { hueOf } from "./marks.tsx";

/** A key's partition and owners, as returned by `/admin/where`. */
export interface KeyPlace {
  readonly partition: number;
  readonly primary: string;
  readonly owners: readonly string[];
}

const radius = { hub: 52, moved: 108, arc: 128, bars: 142, barsMax: 196 };
/** The fraction of the circle that is taken up by the gaps between arcs. */
const gapsShare = 0.03;

export function RingPicture({
  ring,
  place,
}: {
  readonly ring: RingView;
  readonly place: KeyPlace | undefined;
}) {
  const all = ring.arcs.flatMap(({ partitions }) => partitions);
  const step = (1 - gapsShare) / Math.max(ring.partitionCount, all.length);
  const busiest = Math.max(1, ...all.map(({ callsPerS }) => callsPerS));
  const arcs = ring.arcs.map(({ node, partitions }, index) => {
    const before = sum(ring.arcs.slice(0, index), (arc) => arc.partitions.length);
    const turnOf = (at: number): number =>
      (before + at) * step + ((index + 0.5) * gapsShare) / ring.arcs.length;
    const [from, middle, to] = [
      turnOf(0),
      turnOf(partitions.length / 2),
      turnOf(partitions.length),
    ];
    const bars = partitions.map(({ callsPerS }, at) => {
      // A square-root scale keeps one hot partition from dwarfing all others.
      const length = Math.sqrt(callsPerS / busiest) * (radius.barsMax - radius.bars);
      return ray(turnOf(at + 0.5), radius.bars, radius.bars + length);
    });
    const ticks = partitions.map(({ hasMoved }, at) =>
      hasMoved ? ray(turnOf(at + 0.5), radius.moved, radius.moved + 6) : "",
    );
    const found = partitions.findIndex(({ partition }) => partition === place?.partition);
    return (
      <g key={node} class={hueOf(index)}>
        <title>{node}</title>
        <path class="arc" d={`M${point(from, radius.arc)}${bow(middle)}${bow(to)}`} />
        <path class="bars" d={bars.join("")} />
        <path class="ticks" d={ticks.join("")} />
        {found >= 0 && <path class="way" d={ray(turnOf(found + 0.5), radius.hub, radius.bars)} />}
        {found < 0 && place?.owners.includes(node) && (
          <path class="way copy" d={ray(middle, radius.hub, radius.moved)} />
        )}
      </g>
    );
  });
  return (
    <svg
      class="ring"
      viewBox="-200 -200 400 400"
      role="img"
      aria-label="Partitions grouped by their primary node"
    >
      {arcs}
      <text class="figure" y="4">
        {place?.partition ?? cellText(ring.partitionCount)}
      </text>
      <text y="22">{place ? "its partition" : "partitions"}</text>
    </svg>
  );
}

/** Converts polar to SVG coordinates. `turn` runs from 0 to 1, clockwise from the top. */
function point(turn: number, distance: number): string {
  const angle = 2 * Math.PI * turn;
  return `${(distance * Math.sin(angle)).toFixed(1)} ${(-distance * Math.cos(angle)).toFixed(1)}`;
}

function ray(turn: number, from: number, to: number): string {
  return `M${point(turn, from)}L${point(turn, to)}`;
}

/** The SVG path command for an arc that ends at `toTurn` and spans at most half a circle. */
function bow(toTurn: number): string {
  return `A${radius.arc} ${radius.arc} 0 0 1 ${point(toTurn, radius.arc)}`;
}
