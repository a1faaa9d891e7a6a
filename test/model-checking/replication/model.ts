/** The model of the replication protocol, as `npm run model` explores it. */
import { exploreSearch, exploreWalk, type Model } from "../exploration/model.ts";
import { proofs, prove } from "./broken-rules.ts";
import { profileNames, searchNames, searchOf, walkOf } from "./profiles.ts";
import { mutants, type Mutant } from "./rules.ts";

export const replicationModel: Model = {
  subject: "the replication protocol",
  faults: "crashes, splits, pauses and wrong clocks",
  mutants,
  promiseOf: (mutant) => proofs[mutant as Mutant].promise,
  prove: (mutant) => prove(mutant as Mutant),
  variants: {},
  profiles: Object.fromEntries(
    profileNames.map((name) => [
      name,
      (seed, rules) => exploreWalk(walkOf(name, seed, rules), seed),
    ]),
  ),
  searches: Object.fromEntries(
    searchNames.map((name) => [name, (most, rules) => exploreSearch(searchOf(name, rules), most)]),
  ),
};
