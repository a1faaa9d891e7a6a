import { testProof } from "../../support/prove.ts";

testProof("clock-step");
