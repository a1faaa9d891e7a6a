/** Counts the writes that merges after a split have overridden, and remembers the latest places. */
import type { EntityName } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";

/** The conflicts since a day last passed without one. */
export interface RecentConflicts {
  readonly count: number;
  /** The latest places, oldest first. */
  readonly places: readonly { readonly entity: EntityName; readonly field: string }[];
}

declare module "../../runtime/hooks.ts" {
  interface FeatureReports {
    /** `wasDegraded` tells whether this node made changes without a majority in the last day. */
    conflicts(): RecentConflicts & { readonly wasDegraded: boolean };
  }
}

const recentMs = 24 * 3_600_000;
const placesMax = 3;
const none: RecentConflicts = { count: 0, places: [] };

export const conflictsFeature = ({ platform: { clock }, events }: Runtime) => {
  let total = 0;
  let latest = none;
  let latestAt = -Infinity;
  let mergedAt = -Infinity;
  const recent = (): RecentConflicts => (clock.now() - latestAt < recentMs ? latest : none);
  return {
    onNode: (change) => {
      if (change.type === "merged") mergedAt = clock.now();
      if (change.type !== "conflict") return;
      const { partition, node, entity, fields } = change;
      for (const field of new Set(fields)) {
        const count = fields.filter((other) => other === field).length;
        const before = recent();
        const others = before.places.filter((at) => at.entity !== entity || at.field !== field);
        latest = {
          count: before.count + count,
          places: [...others, { entity, field }].slice(-placesMax),
        };
        latestAt = clock.now();
        total += count;
        events.tell({ type: "fork.conflict", partition, node, entity, field, count });
      }
    },
    counters: () => ({ mergeConflicts: total }),
    reports: { conflicts: () => ({ ...recent(), wasDegraded: clock.now() - mergedAt < recentMs }) },
  } satisfies Hooks;
};
