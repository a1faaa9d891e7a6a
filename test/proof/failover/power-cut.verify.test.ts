import { testProof } from "../../support/prove.ts";

testProof("power-cut");
