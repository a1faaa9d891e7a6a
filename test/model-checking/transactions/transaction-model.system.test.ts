import { testModel } from "../exploration/test-model.ts";
import { transactionModel } from "./model.ts";

testModel(transactionModel, {
  walksOfEach: 300,
  search: "faults",
  hunts: [
    { mutant: "validatesFirst", profile: "calls", promise: "X2", walks: 2_000 },
    { mutant: "intentsInMemory", profile: "faults", promise: "X1", walks: 2_000 },
    { mutant: "undoSparesLocks", profile: "lines", promise: "X2", walks: 2_000 },
  ],
});
