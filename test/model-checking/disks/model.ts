/** The model of disks, as `npm run model -- disks` explores it. */
import { exploreSearch, exploreWalk, type Model } from "../exploration/model.ts";
import { proofs, prove } from "./broken-rules.ts";
import { profileNames, searchNames, searchOf, walkOf } from "./profiles.ts";
import { mutants, variants, type Mutant } from "./rules.ts";
import { searchOfSends } from "./sends.ts";

export const diskModel: Model = {
  subject: "disks",
  faults: "crashes, power losses, slow, full and lost disks",
  mutants,
  promiseOf: (mutant) => proofs[mutant as Mutant].promise,
  prove: (mutant) => prove(mutant as Mutant),
  variants,
  profiles: Object.fromEntries(
    profileNames.map((name) => [
      name,
      (seed, rules) => exploreWalk(walkOf(name, seed, rules), seed),
    ]),
  ),
  searches: {
    ...Object.fromEntries(
      searchNames.map((name) => [
        name,
        (most, rules) => exploreSearch(searchOf(name, rules), most),
      ]),
    ),
    sends: (most, rules) => exploreSearch(searchOfSends(rules), most),
  },
};
