/** Describes the indexes that nodes are building, and those that they lack the memory to keep ready. */
import type { IndexBuild } from "../../features/search/index-stats.ts";
import type { NodeStatus } from "../../node/status.ts";
import { sum } from "../../views/sum.ts";
import type { Remark } from "../../views/views.ts";
import { durationText } from "../../views/wording.ts";

type Statuses = readonly Pick<NodeStatus, "node" | "indexBuilds" | "missingStandbys">[];

/** A list of nodes or functions names at most this many. */
const namesMax = 5;

const wordings = {
  searches: {
    reason: "while searches wait",
    advice: "wait; calls that do not search are served meanwhile",
  },
  takeover: {
    reason: "for a takeover",
    advice: "wait before you stop another node, or searches will wait for this build",
  },
  deploy: {
    reason: "for a deploy or rollback",
    advice: "the current release serves until all nodes are done",
  },
} as const;

/** Describes all builds for one purpose in one remark, with the progress of the slowest. */
export function buildRemarks(statuses: Statuses, purpose: IndexBuild["purpose"]): Remark[] {
  const builds = statuses.flatMap(({ node, indexBuilds = [] }) =>
    indexBuilds.filter((build) => build.purpose === purpose).map((build) => ({ node, ...build })),
  );
  if (builds.length === 0) return [];
  const nodes = new Set(builds.map(({ node }) => node));
  const who = `${listed(nodes)} ${nodes.size === 1 ? "builds" : "build"}`;
  const percent = Math.floor(100 * Math.min(...builds.map(({ share }) => share)));
  const { reason, advice } = wordings[purpose];
  return [{ what: `${who} ${indexesText(builds)} ${reason}: ${percent} % done`, advice }];
}

/** Says how long searches would wait after a crash, if any node lacks the memory to prepare for one. */
export function missingStandbyRemarks(statuses: Statuses): Remark[] {
  const lacking = statuses.filter(({ missingStandbys = [] }) => missingStandbys.length > 0);
  if (lacking.length === 0) return [];
  const missing = lacking.map(({ missingStandbys = [] }) => missingStandbys);
  // Nodes build at the same time, but each builds one index after the other.
  const waitMs = Math.max(1_000, ...missing.map((ofNode) => sum(ofNode, ({ buildMs }) => buildMs)));
  const who = `${listed(new Set(lacking.map(({ node }) => node)))} ${lacking.length === 1 ? "has" : "have"}`;
  const cost = `after a crash or a move, searches may wait for about ${durationText(waitMs)}`;
  return [
    {
      what: `${who} too little memory to keep ${indexesText(missing.flat())} ready for a takeover: ${cost}`,
      advice: "add memory or nodes, until the data takes less than half of each node's memory",
    },
  ];
}

function indexesText(indexes: readonly { readonly function: string }[]): string {
  const names = new Set(indexes.map((index) => index.function));
  return `the ${names.size === 1 ? "index" : "indexes"} of ${listed(names)}`;
}

function listed(names: ReadonlySet<string>): string {
  const shown = [...names].sort().slice(0, namesMax).join(", ");
  return names.size > namesMax ? `${shown} and ${names.size - namesMax} more` : shown;
}
