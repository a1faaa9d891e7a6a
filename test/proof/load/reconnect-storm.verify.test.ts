import { testProof } from "../../support/prove.ts";

testProof("reconnect-storm");
