import { testProof } from "../../support/prove.ts";

testProof("console", "chromium");
