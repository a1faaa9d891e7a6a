import { testModel } from "../exploration/test-model.ts";
import { sendModel } from "./model.ts";

testModel(sendModel, {
  walksOfEach: 200,
  search: "sends",
  hunts: Object.keys(sendModel.mutants).map((mutant) => ({
    mutant,
    profile: "sends",
    promise: sendModel.promiseOf(mutant),
    walks: 4_000,
  })),
});
