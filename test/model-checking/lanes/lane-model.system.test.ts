import { testModel } from "../exploration/test-model.ts";
import { laneModel } from "./model.ts";

testModel(laneModel, {
  walksOfEach: 200,
  search: "lane",
  hunts: Object.keys(laneModel.mutants).map((mutant) => ({
    mutant,
    profile: "lane",
    promise: laneModel.promiseOf(mutant),
    walks: 2_000,
  })),
});
