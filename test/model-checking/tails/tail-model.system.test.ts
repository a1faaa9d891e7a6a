import { testModel } from "../exploration/test-model.ts";
import { tailModel } from "./model.ts";

testModel(tailModel, {
  walksOfEach: 200,
  search: "tails",
  hunts: Object.keys(tailModel.mutants).map((mutant) => ({
    mutant,
    profile: "tails",
    promise: "P7",
    walks: 2_000,
  })),
});
