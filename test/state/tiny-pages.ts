import { after, before } from "node:test";
import { treeLimits } from "../../src/state/tables/page.ts";

/** Shrinks pages for the tests of the calling file, so that a few dozen rows make a deep tree. */
export function useTinyPages(): void {
  const usual = { ...treeLimits };
  before(() => Object.assign(treeLimits, { pageBytes: 96, children: 3 }));
  after(() => Object.assign(treeLimits, usual));
}
