/** What a partition's journal writes comes back from the bytes, and makes the same copy. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { decodeEntries, encodeEntry } from "../../../src/runtime/disk/entry-codec.ts";
import { Copy } from "../../../src/replication/copy/copy.ts";
import type { JournalEntry } from "../../../src/replication/copy/journal.ts";
import { Replay } from "../../../src/replication/copy/replay.ts";
import { commitSets, commitThat } from "../../replication/support/commit-set.ts";

const first = { number: 1, process: "a#1" };

/** One thing that happens to a copy. */
const event = fc.oneof(
  fc.record({ type: fc.constant("commit" as const), entity: fc.constantFrom("f/x", "f/y", "f/ä") }),
  fc.record({
    type: fc.constant("know" as const),
    share: fc.double({ min: 0, max: 1, noNaN: true }),
  }),
  fc.constant({ type: "owners" } as const),
  fc.constant({ type: "watermark" } as const),
  fc.constant({ type: "barrier" } as const),
  fc.record({
    type: fc.constant("notes" as const),
    dropped: fc.array(fc.nat(9), { maxLength: 3 }),
  }),
  fc.constant({ type: "term" } as const),
  fc.constant({ type: "image" } as const),
);

test("the replay of a journal is the copy that wrote it, whatever had happened", async () => {
  await fc.assert(
    fc.property(fc.array(event, { maxLength: 40 }), (events) => {
      const bytes: Uint8Array[] = [];
      const write = (entry: JournalEntry): void => {
        assert.ok(entry.type !== "evicted");
        bytes.push(encodeEntry(entry).slice());
      };
      const copy = new Copy(commitSets, "g", first, "a#1");
      write({ type: "image", image: copy.image(undefined), promised: undefined });
      copy.keepIn({ write, mark: () => 0 });
      let sequence = 0;
      let number = 1;
      for (const now of events) {
        if (now.type === "commit") {
          sequence++;
          copy.append(commitThat(String(sequence), now.entity, { writer: 7, sequence }));
        } else if (now.type === "know") {
          const open = copy.position + 1 - copy.committed;
          copy.advance(copy.committed + Math.round(now.share * open), []);
        } else if (now.type === "owners") {
          const position = copy.position + 1;
          copy.appendOwners({
            processes: ["a#1", `b#${position}`],
            position,
            previous: [],
          });
        } else if (now.type === "watermark")
          copy.appendWatermark({ time: copy.position, deliveryDeadline: 9 });
        else if (now.type === "barrier") copy.appendBarrier();
        else if (now.type === "notes") {
          const added = [{ id: copy.notes.nextId, bytes: Uint8Array.of(copy.position) }];
          copy.appendBarrier({ added, dropped: now.dropped });
        } else if (now.type === "term") {
          number++;
          copy.inherit({ number, process: "a#1" }, { ...copy.owners, position: 0 });
        } else write({ type: "image", image: copy.image(undefined), promised: first });
      }
      const replay = new Replay(commitSets);
      decodeEntries(new Uint8Array(Buffer.concat(bytes)), (entry) => replay.take(entry));
      const again = replay.copy!;
      assert.deepEqual(
        [again.at, again.owners, again.notes.all],
        [copy.at, copy.owners, copy.notes.all],
      );
      // What was known to be committed last is told by what comes next.
      again.advance(copy.committed, []);
      assert.deepEqual([again.committed, again.digest()], [copy.committed, copy.digest()]);
      assert.deepEqual(
        again.log().map(({ commit }) => commit.sequence),
        copy.log().map(({ commit }) => commit.sequence),
      );
    }),
  );
});

test("an entry of another format is refused with both numbers", () => {
  assert.throws(
    () => decodeEntries(Uint8Array.of(9, 1), () => assert.fail()),
    /format 9, and this version reads 1/,
  );
});
