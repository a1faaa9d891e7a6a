import { testProof } from "../../support/prove.ts";

testProof("rolling-restart");
