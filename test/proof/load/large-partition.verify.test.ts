import { testProof } from "../../support/prove.ts";

testProof("large-partition");
