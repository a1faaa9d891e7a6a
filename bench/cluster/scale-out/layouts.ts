/** The clusters that show what more nodes buy, and the names of their subjects. */

export interface Layout {
  readonly nodeCount: number;
  /** Each node has a data folder, and answers a write once it is synced. */
  readonly isDurable?: true;
}

export const layouts = {
  "1": { nodeCount: 1 },
  "3": { nodeCount: 3 },
  "3-durable": { nodeCount: 3, isDurable: true },
  "4": { nodeCount: 4 },
  "6": { nodeCount: 6 },
} as const satisfies Record<string, Layout>;

export type LayoutName = keyof typeof layouts;
export const layoutNames = Object.keys(layouts).sort() as LayoutName[];

/** Unlinked nodes each hold all the data. The others form a cluster, the last two for `--against`. */
export const sides = ["unlinked", "cluster", "tree", "baseline"] as const;
export type Side = (typeof sides)[number];
