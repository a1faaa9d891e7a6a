import { testProof } from "../../support/prove.ts";

testProof("live-pages");
