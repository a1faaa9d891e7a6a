import { testProof } from "../../support/prove.ts";

testProof("three-hosts", "netns", "openssl");
