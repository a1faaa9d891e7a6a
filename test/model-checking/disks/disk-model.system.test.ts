import { testModel } from "../exploration/test-model.ts";
import { diskModel } from "./model.ts";

testModel(diskModel, {
  walksOfEach: 30,
  search: "tiny",
  hunts: [
    { mutant: "ackBeforeSync", profile: "hard", promise: "D1", walks: 200 },
    { mutant: "firstServes", profile: "hard", promise: "D1", walks: 200 },
    { mutant: "durableNewSet", profile: "drift", promise: "D1", walks: 200 },
  ],
});
