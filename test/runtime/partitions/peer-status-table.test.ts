import assert from "node:assert/strict";
import { test } from "node:test";
import {
  PeerStatusTable,
  silentSuspectMs,
  unansweredRedialMs,
} from "../../../src/runtime/partitions/peer-status-table.ts";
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
  readonly peers: PeerStatusTable;
  at: number;
  heardAt: number | undefined;
}

function makeStage(): Stage {
  const stage: Stage = {
    peers: new PeerStatusTable(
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

function linkLater({ peers }: Stage): void {
  peers.linkUp(later);
  peers.diskTold(later, none);
}

function facts({ peers }: Stage, process: string): Facts {
  return {
    reachable: peers.reachable(process),
    lost: peers.lost(process),
    provenDead: peers.provenDead(process),
  };
}

const well: Facts = { reachable: true, lost: false, provenDead: false };
const away: Facts = { reachable: false, lost: false, provenDead: false };
const gone: Facts = { reachable: false, lost: true, provenDead: false };
const proven: Facts = { reachable: false, lost: true, provenDead: true };

/** What happened, of which process, and what is to be believed then. */
const table: [string, (stage: Stage) => void, string, Facts][] = [
  ["linked", ({ peers }) => peers.linkUp(peer), peer, well],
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
    ({ peers }) => {
      peers.linkUp(peer);
      peers.memberChanged({ id: "b", boot: bootOf(peer), status: "suspect", leaving: false });
    },
    peer,
    away,
  ],
  [
    "suspect, and silent",
    (stage) => {
      stage.peers.linkUp(peer);
      stage.peers.memberChanged({ id: "b", boot: bootOf(peer), status: "suspect", leaving: false });
      stage.at += silentSuspectMs;
    },
    peer,
    gone,
  ],
  [
    "held dead, though linked",
    ({ peers }) => {
      peers.linkUp(peer);
      peers.memberChanged({ id: "b", boot: bootOf(peer), status: "dead", leaving: false });
    },
    peer,
    gone,
  ],
  [
    "left",
    ({ peers }) => {
      peers.linkUp(peer);
      peers.memberChanged({ id: "b", boot: bootOf(peer), status: "left", leaving: true });
    },
    peer,
    { ...gone, reachable: true },
  ],
  [
    "leaving, and still there to hand over",
    ({ peers }) => {
      peers.linkUp(peer);
      peers.memberChanged({ id: "b", boot: bootOf(peer), status: "alive", leaving: true });
    },
    peer,
    well,
  ],
  ["a later life is linked, and has said whose disk it has", linkLater, peer, proven],
  [
    "a later life is linked, and has said nothing yet",
    ({ peers }) => peers.linkUp(later),
    peer,
    gone,
  ],
  [
    "a later life was linked once",
    (stage) => {
      linkLater(stage);
      stage.peers.linkDown(later);
    },
    peer,
    gone,
  ],
  [
    "an earlier life of somebody linked",
    ({ peers }) => {
      peers.linkUp(peer);
      peers.diskTold(peer, none);
    },
    earlier,
    proven,
  ],
  ["never heard of", () => undefined, peer, away],
  [
    "declared gone by an operator",
    (stage) => {
      broke(stage, unansweredRedialMs);
      stage.peers.memberChanged({ id: "b", boot: bootOf(peer), status: "gone", leaving: false });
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
  const { peers } = makeStage();
  peers.linkUp(peer);
  assert.equal(peers.note("b", 2_000, "refused"), false, "it is linked");
  peers.linkDown(peer);
  assert.equal(peers.note("b", 1_500, "refused"), false, "an earlier life");
  assert.equal(peers.note("b", 2_000, "unreachable"), true);
  assert.equal(peers.note("b", 2_000, "unreachable"), false, "known");
  assert.equal(peers.note("b", 2_000, "refused"), true);
  peers.linkUp(peer);
  assert.equal(peers.lost(peer), false);
});

void test("a link to a new life is told from a new link to the same", () => {
  const { peers } = makeStage();
  assert.equal(peers.linkUp(earlier), true);
  peers.linkDown(earlier);
  assert.equal(peers.linkUp(earlier), false);
  assert.equal(peers.linkUp(peer), true);
});

void test("who is linked is never forgotten, and of others what is wanted", () => {
  const { peers } = makeStage();
  for (const process of ["b#1", "c#1", "d#1"]) peers.linkUp(process);
  peers.linkDown("c#1");
  peers.linkDown("d#1");
  peers.keep((node) => node === "c");
  assert.equal(peers.count, 2);
  assert.equal(peers.linked("b#1"), true);
  assert.equal(peers.linkUp("c#1"), false);
  assert.equal(peers.linkUp("d#1"), true, "it is forgotten");
});

void test("a broken link of an earlier life says nothing of the present one", () => {
  const { peers } = makeStage();
  peers.linkUp(earlier);
  peers.linkUp(peer);
  peers.linkDown(earlier);
  assert.equal(peers.linked(peer), true);
  assert.equal(peers.presentOf("b"), peer);
  assert.equal(peers.presentOf("a"), self);
});

function broke(stage: Stage, agoMs: number): void {
  stage.peers.linkUp(peer);
  stage.peers.linkDown(peer);
  stage.at += agoMs;
}

function told(stage: Stage, evidence: "refused" | "replaced" | "goodbye" | "unreachable"): void {
  broke(stage, 0);
  stage.peers.note("b", 2_000, evidence);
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
    const { peers } = makeStage();
    peers.selfDisk = { type: "disk", state: "works", lives: [900] };
    if (said !== undefined) {
      peers.linkUp(peer);
      peers.diskTold(peer, said);
      peers.linkDown(peer);
    }
    peers.linkUp(later);
    peers.diskTold(later, laterSaid);
    assert.equal(peers.diskOf(peer).type, expected);
    assert.deepEqual(peers.diskOf("a#900"), { type: "kept", by: self });
    peers.memberChanged({ id: "b", boot: bootOf(peer), status: "gone", leaving: false });
    assert.equal(peers.diskOf(peer).type, expected === "kept" ? "kept" : "gone");
  }
});

test("it tells the lives of a node apart, however many it is asked about", () => {
  const { peers } = makeStage();
  for (let boot = 1; boot < 10_000; boot++) {
    assert.equal(peers.provenDead(`a#${boot}`), boot < bootOf(self));
    assert.ok(peers.provenDead("a#1"));
  }
});
