import { testModel } from "../exploration/test-model.ts";
import { replicationModel } from "./model.ts";

testModel(replicationModel, {
  walksOfEach: 40,
  search: "expiry",
  hunts: [
    { mutant: "forksWithoutConsent", profile: "copies", promise: "P2", walks: 300 },
    { mutant: "renewsAnyway", profile: "watermark", promise: "P2", walks: 300 },
  ],
});
