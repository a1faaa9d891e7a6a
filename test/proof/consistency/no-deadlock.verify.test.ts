import { testProof } from "../../support/prove.ts";

testProof("no-deadlock");
