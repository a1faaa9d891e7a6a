import { testProof } from "../../support/prove.ts";

testProof("hostile-handlers");
