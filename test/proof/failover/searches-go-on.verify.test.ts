import { testProof } from "../../support/prove.ts";

testProof("searches-go-on");
