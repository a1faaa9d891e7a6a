/** What every model is tested for: it keeps its promises, and each of its rules is needed. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Model, Switches } from "./model.ts";

/** Rules that are broken on walks of a profile, the first `walks` of which must notice. */
export interface Hunt {
  readonly mutant: string;
  readonly profile: string;
  readonly promise: string;
  readonly walks: number;
}

export interface Extent {
  readonly walksOfEach: number;
  readonly search: string;
  readonly hunts: readonly Hunt[];
}

export function testModel(model: Model, { walksOfEach, search, hunts }: Extent): void {
  const { subject, mutants, profiles } = model;
  describe(`the model of ${subject}`, () => {
    for (const profile of Object.keys(profiles)) {
      it(`keeps every promise on random walks: ${profile}`, () => {
        for (let seed = 1; seed <= walksOfEach; seed++) {
          const { story } = profiles[profile]!(seed, {});
          if (story !== null) assert.fail(story());
        }
      });
    }

    it("keeps every promise in the first states of a search", () => {
      const { story } = model.searches[search]!(100, {});
      assert.equal(story?.() ?? null, null);
    });

    for (const { mutant, profile, promise, walks } of hunts) {
      it(`breaks one on some of its walks when ${mutants[mutant]!}`, () => {
        const rules: Switches = { [mutant]: true };
        const isBroken = (_: unknown, seed: number) =>
          profiles[profile]!(seed, rules).promise === promise;
        assert.ok(Array.from({ length: walks }).some(isBroken));
      });
    }

    for (const mutant of Object.keys(mutants)) {
      it(`breaks ${model.promiseOf(mutant)} when ${mutants[mutant]!}`, () => {
        assert.ok(model.prove(mutant));
      });
    }
  });
}
