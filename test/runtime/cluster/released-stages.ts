/** The stages of the steps to formats 9 to 12, and the format that they amount to. */
const rows = [
  ["upgrading", "upgrading", "upgrading", "upgrading", 8],
  ["promised", "upgrading", "upgrading", "upgrading", 8],
  ["promised", "promised", "promised", "upgrading", 8],
  ["fresh", "upgrading", "upgrading", "upgrading", 9],
  ["native", "upgrading", "upgrading", "upgrading", 9],
  ["finished", "promised", "upgrading", "upgrading", 9],
  ["native", "promised", "promised", "upgrading", 9],
  ["fresh", "fresh", "upgrading", "upgrading", 10],
  ["native", "native", "upgrading", "upgrading", 10],
  ["finished", "finished", "upgrading", "upgrading", 10],
  ["fresh", "fresh", "promised", "upgrading", 10],
  ["native", "native", "promised", "upgrading", 10],
  ["finished", "finished", "promised", "upgrading", 10],
  ["fresh", "fresh", "fresh", "upgrading", 11],
  ["native", "fresh", "fresh", "upgrading", 11],
  ["native", "native", "fresh", "upgrading", 11],
  ["native", "native", "native", "upgrading", 11],
  ["finished", "finished", "finished", "upgrading", 11],
  ["promised", "promised", "promised", "promised", 8],
  ["finished", "finished", "finished", "promised", 11],
  ["fresh", "fresh", "fresh", "fresh", 12],
  ["native", "native", "native", "native", 12],
  ["finished", "finished", "finished", "finished", 12],
] as const;

/** The upgrade stages at which the last release can leave a cluster, and its format at each. */
export const releasedStages = rows.map(([stage, stage10, stage11, stage12, format]) => ({
  stages: { stage, stage10, stage11, stage12, stage13: "upgrading" as const },
  format,
}));
