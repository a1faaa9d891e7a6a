import { testProof } from "../../support/prove.ts";

testProof("write-together", "chromium");
