/** The stages of the steps to formats 9, 10 and 11, and the format that they amount to. */
const rows = [
  ["upgrading", "upgrading", "upgrading", 8],
  ["promised", "upgrading", "upgrading", 8],
  ["promised", "promised", "promised", 8],
  ["fresh", "upgrading", "upgrading", 9],
  ["native", "upgrading", "upgrading", 9],
  ["finished", "promised", "upgrading", 9],
  ["native", "promised", "promised", 9],
  ["fresh", "fresh", "upgrading", 10],
  ["native", "native", "upgrading", 10],
  ["finished", "finished", "upgrading", 10],
  ["fresh", "fresh", "promised", 10],
  ["native", "native", "promised", 10],
  ["finished", "finished", "promised", 10],
  ["fresh", "fresh", "fresh", 11],
  ["native", "fresh", "fresh", 11],
  ["native", "native", "fresh", 11],
  ["native", "native", "native", 11],
  ["finished", "finished", "finished", 11],
] as const;

/** The upgrade stages at which the last release can leave a cluster, and its format at each. */
export const releasedStages = rows.map(([stage, stage10, stage11, format]) => ({
  stages: { stage, stage10, stage11 },
  format,
}));
