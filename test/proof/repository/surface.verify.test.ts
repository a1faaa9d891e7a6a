import { testProof } from "../../support/prove.ts";

testProof("surface");
