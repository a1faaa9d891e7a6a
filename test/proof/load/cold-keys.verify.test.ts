import { testProof } from "../../support/prove.ts";

testProof("cold-keys");
