/** The upgrade stages at which the last release can leave a cluster, and its format at each. */
export const releasedStages = [
  { stages: { stage: "upgrading", stage10: "upgrading" }, format: 8 },
  { stages: { stage: "promised", stage10: "upgrading" }, format: 8 },
  { stages: { stage: "promised", stage10: "promised" }, format: 8 },
  { stages: { stage: "fresh", stage10: "upgrading" }, format: 9 },
  { stages: { stage: "native", stage10: "upgrading" }, format: 9 },
  { stages: { stage: "finished", stage10: "upgrading" }, format: 9 },
  { stages: { stage: "fresh", stage10: "promised" }, format: 9 },
  { stages: { stage: "native", stage10: "promised" }, format: 9 },
  { stages: { stage: "finished", stage10: "promised" }, format: 9 },
  { stages: { stage: "fresh", stage10: "fresh" }, format: 10 },
  { stages: { stage: "native", stage10: "fresh" }, format: 10 },
  { stages: { stage: "native", stage10: "native" }, format: 10 },
  { stages: { stage: "finished", stage10: "finished" }, format: 10 },
] as const;
