import { testModel } from "../exploration/test-model.ts";
import { leaseModel } from "./model.ts";

testModel(leaseModel, {
  walksOfEach: 200,
  search: "leases",
  hunts: ["promisesHidePledges", "forgetsOwnPledge", "countsFromArrival"].map((mutant) => ({
    mutant,
    profile: "leases",
    promise: "Q1",
    walks: 2_000,
  })),
});
