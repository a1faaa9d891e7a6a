import { testProof } from "../../support/prove.ts";

testProof("slow-readers");
