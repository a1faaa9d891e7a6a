import { testProof } from "../../support/prove.ts";

testProof("application", "chromium", "netns");
