import { testProof } from "../../support/prove.ts";

testProof("http", "curl");
