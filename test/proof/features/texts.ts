/**
 * `texts`: a text that is edited for ever stays as small as it is, on the owner that leads and on those
 * that only get its commits, and a large one can be replaced for ever. The owners change places all the
 * time, as nodes come and go.
 *
 *   edit ─▶ commit ─▶ its bytes ─▶ the other owner … ─▶ that one leads, a new one gets a copy ─▶ edit …
 *
 * Control: no fresh document is ever begun.
 */
import { crdt, type Text } from "../../../src/definition/kinds.ts";
import { LatticeError } from "../../../src/model/error.ts";
import { randomBelow, type Random } from "../../../src/model/random.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import { Draft, upkeepDefault } from "../../../src/state/draft.ts";
import { Entity } from "../../../src/state/entity.ts";
import { plainOf } from "../../../src/state/plain.ts";
import { loadYjs } from "../../../src/state/yjs.ts";
import { atMost, exactly, none, type Proof, type ProofOptions, type Verdict } from "../proof.ts";
import { targets } from "../targets.ts";

const shape = { body: crdt.text() };
const name = "note/page";
const textLength = 1_000;
/** A term ends after so many edits. */
const termEdits = 7_000;

/** An owner that leads and one that follows. */
class Owners {
  #leader = Entity.create(name);
  #follower = Entity.create(name);
  #writer = 2;
  #time = 0;
  /** The most that either held. */
  mostBytes = 0;
  readonly #historyBytes: number;

  constructor(historyBytes: number) {
    this.#historyBytes = historyBytes;
  }

  edit(run: (body: Text) => void): void {
    this.#time += 1;
    const turn = { entity: this.#leader, shape, writer: this.#writer, hybridTime: this.#time };
    const draft = new Draft(turn);
    run(draft.live.body);
    const commit = draft.finish({ ...upkeepDefault, historyBytes: this.#historyBytes });
    if (commit === undefined) return;
    const { entity, writer, sequence, delta } = commit;
    this.#leader.apply(commit);
    this.#follower.apply({ entity, writer, sequence, delta });
    for (const { byteSize } of [this.#leader, this.#follower]) {
      this.mostBytes = Math.max(this.mostBytes, byteSize);
    }
  }

  /** The follower leads, and another one gets a copy of what it has. */
  takeOver(): void {
    this.#leader = this.#follower;
    this.#follower = Entity.decode(name, this.#leader.encode());
    this.#writer += 2;
  }

  get areEqual(): boolean {
    const [a, b] = [this.#leader, this.#follower].map((entity) => plainOf(entity, shape).body);
    return a === b && this.#leader.contentHash() === this.#follower.contentHash();
  }
}

function editMany(owners: Owners, count: number, edit: (body: Text, index: number) => void): void {
  for (let index = 0; index < count; index += 1) {
    owners.edit((body) => {
      edit(body, index);
    });
    if (index % termEdits === termEdits - 1) owners.takeOver();
  }
}

function typeAnywhere(body: Text, random: Random): void {
  if (body.length < textLength) body.insert(randomBelow(random, body.length + 1), "x");
  else body.delete(randomBelow(random, body.length), 1);
}

function rewrite(body: Text, index: number, length: number): void {
  body.delete(0, body.length);
  body.insert(0, String.fromCharCode(97 + (index % 26)).repeat(length));
}

/** How many replacements were refused. */
function replaceLarge(owners: Owners): number {
  const { replacements, replacedLength } = targets.texts;
  let refused = 0;
  for (let index = 0; index < replacements; index += 1) {
    try {
      owners.edit((body) => {
        rewrite(body, index, replacedLength);
      });
    } catch (error) {
      if (!(error instanceof LatticeError) || error.code !== "too_large") throw error;
      refused += 1;
    }
    owners.takeOver();
  }
  return refused;
}

async function run({ control, smoke, say }: ProofOptions): Promise<Verdict> {
  await loadYjs();
  const { edits, bytesMax, replacedLength } = targets.texts;
  const historyBytes = control ? Infinity : upkeepDefault.historyBytes;
  const count = smoke ? edits / 50 : edits;
  const rewrites = smoke ? edits / 500 : edits;
  const random = seededRandom(1, "texts");
  const [typed, rewritten, replaced] = [1, 2, 3].map(() => new Owners(historyBytes)) as [
    Owners,
    Owners,
    Owners,
  ];
  say(`${count} edits at random places`);
  editMany(typed, count, (body) => {
    typeAnywhere(body, random);
  });
  say(`${rewrites} rewrites`);
  editMany(rewritten, rewrites, (body, index) => {
    rewrite(body, index, textLength);
  });
  const refused = replaceLarge(replaced);
  const differing = [typed, rewritten, replaced].filter(({ areEqual }) => !areEqual).length;
  return {
    counts: { edits: count, rewrites, "bytes of a replaced text": replaced.mostBytes },
    figures: [
      atMost("bytes of a text of 1 KB, edited", typed.mostBytes, bytesMax),
      atMost("bytes of a text of 1 KB, rewritten", rewritten.mostBytes, bytesMax),
      none(`refused replacements of ${replacedLength} characters`, refused),
      exactly("texts that differ between owners", differing, 0),
    ],
    records: [],
  };
}

export const proof: Proof = { control: "no fresh document is ever begun", run };
