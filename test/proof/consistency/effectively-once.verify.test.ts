import { testProof } from "../../support/prove.ts";

testProof("effectively-once");
