/** Logs that were cut off or changed at every single byte. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32 } from "node:zlib";
import { VirtualTime } from "../../src/platform/virtual/virtual-time.ts";
import { Backlog } from "../../src/storage/backlog.ts";
import { groupHeader, segmentHeader, segmentHeaderBytes } from "../../src/storage/format.ts";
import { Replay, type ReplayOutcome } from "../../src/storage/replay.ts";

const marker = Buffer.from("a marker");
const platform = new VirtualTime({ seed: 1 }).node("a");

/** A group of two records, the first of which is its number. */
function group(number: number, text = "and more"): Buffer {
  const backlog = new Backlog(number, 1_024);
  backlog.add(3, Uint8Array.of(number), "plain", 1);
  backlog.add(-1, Buffer.from(text), "image", 2);
  const { records } = backlog.take()!;
  return Buffer.concat([groupHeader(marker, number, records), ...records]);
}

/** By the numbers of their first groups. */
type Segments = ReadonlyMap<number, Buffer>;

function segments(...numbers: readonly (readonly number[])[]): Segments {
  return new Map(
    numbers.map((each) => [
      each[0]!,
      Buffer.concat([segmentHeader(marker), ...each.map((number) => group(number))]),
    ]),
  );
}

interface Replayed {
  readonly outcome: ReplayOutcome;
  /** The numbers of the groups that were visited. */
  readonly groups: readonly number[];
}

async function replay(files: Segments): Promise<Replayed> {
  const groups: number[] = [];
  const read = (path: string, position: number, into: Uint8Array): Promise<number> => {
    const bytes = files.get(Number(path))!.subarray(position, position + into.length);
    into.set(bytes);
    return Promise.resolve(bytes.length);
  };
  const visitor = {
    beginSegment: () => {},
    record: (partition: number, bytes: Uint8Array) => {
      if (partition === 3) groups.push(bytes[0]!);
      else assert.equal(Buffer.from(bytes).toString().slice(0, 3), "and");
    },
    endGroup: (number: number) => assert.equal(number, groups.at(-1)),
    progress: () => {},
  };
  const listed = Array.from(files, ([firstGroup, { length }]) => ({
    firstGroup,
    path: String(firstGroup),
    bytes: length,
  }));
  return { outcome: await new Replay({ read }, platform, visitor).run(listed), groups };
}

const groupLength = group(1).length;

function upTo(count: number): number[] {
  return Array.from({ length: count }, (_, index) => index + 1);
}

test("a log that is cut off anywhere has all groups before the cut", async () => {
  const whole = segments([1, 2], [3, 4, 5]);
  const last = whole.get(3)!;
  for (let length = 0; length <= last.length; length++) {
    const { outcome, groups } = await replay(new Map([...whole, [3, last.subarray(0, length)]]));
    const groupBytes = Math.max(0, length - segmentHeaderBytes);
    const count = Math.floor(groupBytes / groupLength);
    assert.deepEqual(groups, upTo(2 + count));
    // The segment would not have its name.
    if (count === 0) assert.equal(outcome.type, "damaged");
    if (count === 0) continue;
    assert.ok(outcome.type === "read", outcome.type);
    assert.equal(outcome.nextGroup, 3 + count);
    assert.equal(outcome.lastGroup?.number, 2 + count);
    assert.equal(outcome.isTorn, groupBytes % groupLength > 0);
  }
});

test("a changed byte is damage, unless nothing was written after its group", async () => {
  const whole = segments([1, 2], [3, 4, 5]);
  for (const [firstGroup, segment] of whole) {
    for (let at = 0; at < segment.length; at++) {
      const changed = Buffer.from(segment);
      changed[at]! ^= 0x10;
      const { outcome, groups } = await replay(new Map([...whole, [firstGroup, changed]]));
      const index = Math.floor((at - segmentHeaderBytes) / groupLength);
      const label = `byte ${at} of segment ${firstGroup}`;
      if (at < segmentHeaderBytes) {
        assert.deepEqual([outcome.type, groups], ["read", upTo(5)], label);
      } else {
        const changedGroup = firstGroup + index;
        assert.deepEqual(groups, upTo(changedGroup - 1), label);
        assert.equal(outcome.type, changedGroup === 5 ? "read" : "damaged", label);
      }
    }
  }
});

test("a single segment is read although its header is damaged", async () => {
  for (let at = 0; at < segmentHeaderBytes; at++) {
    const [[first, segment]] = [...segments([1, 2, 3])] as [[number, Buffer]];
    segment[at]! ^= 0x10;
    assert.deepEqual((await replay(new Map([[first, segment]]))).groups, upTo(3));
  }
});

test("a segment that is missing is damage", async () => {
  const { outcome, groups } = await replay(segments([1, 2], [5, 6]));
  assert.deepEqual([outcome.type, groups], ["damaged", [1, 2]]);
});

test("a log may begin anywhere, and a life repeats the last group of the one before", async () => {
  const { outcome, groups } = await replay(segments([7, 8], [8, 9], [9], [10, 11]));
  assert.deepEqual([outcome.type, groups], ["read", [7, 8, 9, 10, 11]]);
});

test("a torn group of an earlier life is no damage", async () => {
  for (const rest of [
    [2, 3],
    [3, 4],
  ]) {
    const log = new Map([...segments([1, 2, 3]), ...segments(rest)]);
    const first = log.get(1)!;
    log.set(1, first.subarray(0, first.length - 5));
    const { outcome, groups } = await replay(log);
    assert.deepEqual([outcome.type, groups], ["read", upTo(rest.at(-1)!)]);
  }
});

test("what the disk held before behind the end of a file is no group", async () => {
  const [[first, segment]] = [...segments([5, 6])] as [[number, Buffer]];
  for (const rest of [Buffer.alloc(500), Buffer.concat([Buffer.alloc(9), group(3), group(4)])]) {
    const { outcome, groups } = await replay(new Map([[first, Buffer.concat([segment, rest])]]));
    assert.deepEqual([outcome.type, groups], ["read", [5, 6]]);
  }
});

test("the event loop gets its turn every 10 ms or so", async () => {
  let now = 0;
  let sliceBegan = 0;
  let longestMs = 0;
  const endSlice = (): void => {
    longestMs = Math.max(longestMs, now - sliceBegan);
    sliceBegan = now;
  };
  const busy = {
    clock: { now: () => now, wallNow: () => now },
    timers: {
      ...platform.timers,
      afterPoll(run: () => void) {
        endSlice();
        setImmediate(run);
      },
    },
  };
  const numbers = Array.from({ length: 250 }, (_, index) => index + 1);
  const [[firstGroup, segment]] = [...segments(numbers)] as [[number, Buffer]];
  const read = (_path: string, position: number, into: Uint8Array): Promise<number> => {
    endSlice();
    return Promise.resolve(segment.copy(into, 0, position));
  };
  const visitor = {
    beginSegment: () => {},
    record: () => void (now += 0.1),
    endGroup: () => {},
    progress: () => {},
  };
  const file = { firstGroup, path: "", bytes: segment.length };
  await new Replay({ read }, busy, visitor).run([file]);
  assert.ok(now > 49 && longestMs <= 12, String(longestMs));
});

test("a segment of format 1 reads as it was written", async () => {
  const segment = Buffer.from(
    "6c6174746963650a0100000061206d61726b6572c799f96461206d61726b6572" +
      "0000000000001c401a0000002dc5f8e604016e6f646505b609626567696e06b4" +
      "096368616e676500b709",
    "hex",
  );
  const records: string[] = [];
  const visitor = {
    beginSegment: () => {},
    record(partition: number, bytes: Uint8Array, kind: string) {
      records.push([replay.group, partition, kind, Buffer.from(bytes).toString()].join(" "));
    },
    endGroup: () => {},
    progress: () => {},
  };
  const read = (_path: string, position: number, into: Uint8Array): Promise<number> =>
    Promise.resolve(segment.copy(into, 0, position));
  const file = { firstGroup: 7, path: "", bytes: segment.length };
  const replay: Replay = new Replay({ read }, platform, visitor);
  await replay.run([file]);
  assert.deepEqual(records, [
    "7 -1 image node",
    "7 300 image-begin begin",
    "7 300 plain change",
    "7 300 image-end ",
  ]);
});

test("a later format is told before anything is visited", async () => {
  const log = segments([1], [2]);
  const segment = log.get(2)!;
  segment.writeUInt32LE(9, 8);
  segment.writeUInt32LE(crc32(segment.subarray(0, 20)), 20);
  const { outcome, groups } = await replay(log);
  assert.deepEqual([outcome, groups], [{ type: "newer", version: 9 }, []]);
});
