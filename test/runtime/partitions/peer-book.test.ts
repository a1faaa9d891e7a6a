import assert from "node:assert/strict";
import { test } from "node:test";
import {
  PeerBook,
  silentSuspectMs,
  unansweredRedialMs,
} from "../../../src/runtime/partitions/peer-book.ts";
import { bootOf } from "../../../src/model/ids.ts";
import type { DiskMessage } from "../../../src/wire/messages.ts";

const self = "a#1000";
const peer = "b#2000";
const earlier = "b#1500";
const later = "b#3000";

interface Facts {
  readonly reachable: boolean;
  readonly lost: boolean;
  readonly provenDead: boolean;
}

interface Stage {
  readonly book: PeerBook;
  at: number;
  heardAt: number | undefined;
}

function makeStage(): Stage {
  const stage: Stage = {
    book: new PeerBook(
      self,
      () => stage.at,
      () => stage.heardAt,
    ),
    at: 10_000,
    heardAt: 10_000,
  };
  return stage;
}

const none: DiskMessage = { type: "disk", state: "none", lives: [] };

function linkLater({ book }: Stage): void {
  book.linkUp(later);
  book.diskTold(later, none);
}

function facts({ book }: Stage, process: string): Facts {
  return {
    reachable: book.reachable(process),
    lost: book.lost(process),
    provenDead: book.provenDead(process),
  };
}

const well: Facts = { reachable: true, lost: false, provenDead: false };
const away: Facts = { reachable: false, lost: false, provenDead: false };
const gone: Facts = { reachable: false, lost: true, provenDead: false };
const proven: Facts = { reachable: false, lost: true, provenDead: true };

/** What happened, of which process, and what is to be believed then. */
const table: [string, (stage: Stage) => void, string, Facts][] = [
  ["linked", ({ book }) => book.linkUp(peer), peer, well],
  ["this process itself", () => undefined, self, well],
  ["an earlier life of this node", () => undefined, "a#900", proven],
  ["the link broke just now", (stage) => broke(stage, 0), peer, away],
  [
    "the re-dial is unanswered for a moment",
    (stage) => broke(stage, unansweredRedialMs - 1),
    peer,
    away,
  ],
  ["the re-dial is unanswered for long", (stage) => broke(stage, unansweredRedialMs), peer, gone],
  ["the re-dial is refused", (stage) => told(stage, "refused"), peer, gone],
  ["another process answers", (stage) => told(stage, "replaced"), peer, gone],
  ["it said goodbye", (stage) => told(stage, "goodbye"), peer, gone],
  ["the re-dial was not answered yet", (stage) => told(stage, "unreachable"), peer, away],
  [
    "suspect, and heard just now",
    ({ book }) => {
      book.linkUp(peer);
      book.memberChanged({ id: "b", boot: bootOf(peer), status: "suspect", leaving: false });
    },
    peer,
    away,
  ],
  [
    "suspect, and silent",
    (stage) => {
      stage.book.linkUp(peer);
      stage.book.memberChanged({ id: "b", boot: bootOf(peer), status: "suspect", leaving: false });
      stage.at += silentSuspectMs;
    },
    peer,
    gone,
  ],
  [
    "held dead, though linked",
    ({ book }) => {
      book.linkUp(peer);
      book.memberChanged({ id: "b", boot: bootOf(peer), status: "dead", leaving: false });
    },
    peer,
    gone,
  ],
  [
    "left",
    ({ book }) => {
      book.linkUp(peer);
      book.memberChanged({ id: "b", boot: bootOf(peer), status: "left", leaving: true });
    },
    peer,
    { ...gone, reachable: true },
  ],
  [
    "leaving, and still there to hand over",
    ({ book }) => {
      book.linkUp(peer);
      book.memberChanged({ id: "b", boot: bootOf(peer), status: "alive", leaving: true });
    },
    peer,
    well,
  ],
  ["a later life is linked, and has said whose disk it has", linkLater, peer, proven],
  [
    "a later life is linked, and has said nothing yet",
    ({ book }) => book.linkUp(later),
    peer,
    gone,
  ],
  [
    "a later life was linked once",
    (stage) => {
      linkLater(stage);
      stage.book.linkDown(later);
    },
    peer,
    gone,
  ],
  [
    "an earlier life of somebody linked",
    ({ book }) => {
      book.linkUp(peer);
      book.diskTold(peer, none);
    },
    earlier,
    proven,
  ],
  ["never heard of", () => undefined, peer, away],
  [
    "declared gone by an operator",
    (stage) => {
      broke(stage, unansweredRedialMs);
      stage.book.memberChanged({ id: "b", boot: bootOf(peer), status: "gone", leaving: false });
    },
    peer,
    proven,
  ],
];

for (const [what, happens, process, expected] of table) {
  void test(`of a process: ${what}`, () => {
    const stage = makeStage();
    happens(stage);
    assert.deepEqual(facts(stage, process), expected);
  });
}

void test("evidence counts once, only of the newest life, and not against a link", () => {
  const { book } = makeStage();
  book.linkUp(peer);
  assert.equal(book.note("b", 2_000, "refused"), false, "it is linked");
  book.linkDown(peer);
  assert.equal(book.note("b", 1_500, "refused"), false, "an earlier life");
  assert.equal(book.note("b", 2_000, "unreachable"), true);
  assert.equal(book.note("b", 2_000, "unreachable"), false, "known");
  assert.equal(book.note("b", 2_000, "refused"), true);
  book.linkUp(peer);
  assert.equal(book.lost(peer), false);
});

void test("a link to a new life is told from a new link to the same", () => {
  const { book } = makeStage();
  assert.equal(book.linkUp(earlier), true);
  book.linkDown(earlier);
  assert.equal(book.linkUp(earlier), false);
  assert.equal(book.linkUp(peer), true);
});

void test("who is linked is never forgotten, and of others what is wanted", () => {
  const { book } = makeStage();
  for (const process of ["b#1", "c#1", "d#1"]) book.linkUp(process);
  book.linkDown("c#1");
  book.linkDown("d#1");
  book.keep((node) => node === "c");
  assert.equal(book.count, 2);
  assert.equal(book.linked("b#1"), true);
  assert.equal(book.linkUp("c#1"), false);
  assert.equal(book.linkUp("d#1"), true, "it is forgotten");
});

void test("a broken link of an earlier life says nothing of the present one", () => {
  const { book } = makeStage();
  book.linkUp(earlier);
  book.linkUp(peer);
  book.linkDown(earlier);
  assert.equal(book.linked(peer), true);
  assert.equal(book.presentOf("b"), peer);
  assert.equal(book.presentOf("a"), self);
});

function broke(stage: Stage, agoMs: number): void {
  stage.book.linkUp(peer);
  stage.book.linkDown(peer);
  stage.at += agoMs;
}

function told(stage: Stage, evidence: "refused" | "replaced" | "goodbye" | "unreachable"): void {
  broke(stage, 0);
  stage.book.note("b", 2_000, evidence);
}

const kept: DiskMessage = { type: "disk", state: "works", lives: [bootOf(peer)] };

void test("the disk of a dead process is kept by whoever reads it, lost, or nobody's concern", () => {
  const fates: [DiskMessage | undefined, DiskMessage, string][] = [
    [kept, kept, "kept"],
    [kept, { ...kept, lives: [] }, "lost"],
    [kept, none, "lost"],
    [none, none, "gone"],
    // Never heard of: as this process, which keeps a disk.
    [undefined, none, "lost"],
  ];
  for (const [said, laterSaid, expected] of fates) {
    const { book } = makeStage();
    book.selfDisk = { type: "disk", state: "works", lives: [900] };
    if (said !== undefined) {
      book.linkUp(peer);
      book.diskTold(peer, said);
      book.linkDown(peer);
    }
    book.linkUp(later);
    book.diskTold(later, laterSaid);
    assert.equal(book.diskOf(peer).type, expected);
    assert.deepEqual(book.diskOf("a#900"), { type: "kept", by: self });
    book.memberChanged({ id: "b", boot: bootOf(peer), status: "gone", leaving: false });
    assert.equal(book.diskOf(peer).type, expected === "kept" ? "kept" : "gone");
  }
});

test("it tells the lives of a node apart, however many it is asked about", () => {
  const { book } = makeStage();
  for (let boot = 1; boot < 10_000; boot++) {
    assert.equal(book.provenDead(`a#${boot}`), boot < bootOf(self));
    assert.ok(book.provenDead("a#1"));
  }
});
