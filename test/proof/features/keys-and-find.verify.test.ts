import { testProof } from "../../support/prove.ts";

testProof("keys-and-find");
