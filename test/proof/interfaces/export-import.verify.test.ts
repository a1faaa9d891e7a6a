import { testProof } from "../../support/prove.ts";

testProof("export-import");
