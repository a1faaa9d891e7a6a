import { testProof } from "../../support/prove.ts";

testProof("long-documents");
