import { testProof } from "../../support/prove.ts";

testProof("newcomer-cli");
