/**
 * `long-documents`: editors type, delete and jump about in one text. When they have left it is compacted, and
 * compared with a new document of the same text. One more editor is away for all that time, with unsaved edits.
 */
import { setTimeout as pause } from "node:timers/promises";
import { connect } from "latticework/client";
import * as Y from "yjs";
import { LoadMeter } from "../../../scripts/cluster/reports/load-report.ts";
import { median } from "../../../bench/lib/statistics.ts";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import { stampsIn } from "../../../src/gateway/yjs/messages.ts";
import { randomBelow } from "../../../src/model/random.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import { TcpProxy } from "../../support/tcp-proxy.ts";
import { yjsClient } from "../../support/yjs-client.ts";
import { clusterProof, type Stage } from "../support/cluster-proof.ts";
import type { Functions } from "../support/documents/functions.ts";
import { atMost, exactly, none } from "../proof.ts";
import { targets } from "../targets.ts";

const { edits, editors, ratioMax } = targets.longDocuments;
const beginning = "the first lines of a long document, which everybody has seen";
const offline = ["[AT THE END]", "[IN THE MIDDLE]", "[IN FRONT]"];

async function run(stage: Stage<Functions>) {
  const { cluster, client, smoke, say } = stage;
  const long = client.get("note", "long");
  await long.replace(beginning);
  await using proxy = await TcpProxy.to(cluster.addresses[0]!);
  await using traveller = await connect<Functions>({ nodes: [proxy.address], direct: false });
  const away = await traveller.open("note", "long");
  const first = await documentId(stage);
  const present = await client.open("note", "long");
  proxy.cut("up", "down");
  proxy.reset();
  [beginning.length, 30, 0].forEach((index, at) => away.state.body.insert(index, offline[at]!));
  const [editCount, editorCount] = smoke ? [8_000, 4] : [edits, editors];
  await Promise.all(
    Array.from({ length: editorCount }, (_, n) => edit(stage, n, editCount / editorCount)),
  );
  const text = await long.text();
  await client.get("note", "new").replace(text);
  say(`${editCount} edits have left ${text.length} characters`);
  const before = await compare(stage);
  const whileOpen = await documentId(stage);
  await present.close();
  // To look is to be an editor.
  await until("it is compacted", patienceMs / 30, () =>
    pause(3_000).then(async () => (await documentId(stage)) !== first),
  );
  const after = await compare(stage);
  proxy.reset();
  proxy.heal();
  await away.saved();
  const merged = await long.text();
  return {
    counts: {
      edits: editCount,
      characters: text.length,
      "while editors stay": before.told,
      compacted: after.told,
    },
    figures: [
      none("compactions while an editor was there", Number(whileOpen !== first)),
      atMost("bytes, as a multiple of a new document's", after.bytes, ratioMax),
      ...(smoke
        ? []
        : [
            atMost("memory when parsed", after.memory, ratioMax),
            atMost("time to open", after.openMs, ratioMax),
          ]),
      none(
        "offline edits lost or doubled",
        offline.filter((piece) => merged.split(piece).length !== 2).length,
      ),
      exactly("the rest is unchanged", String(merged.replace(/\[.*?\]/g, "") === text), "true"),
    ],
  };
}

/** Of ten keys three delete, and one comes after a jump. */
async function edit({ cluster }: Stage<Functions>, number: number, count: number): Promise<void> {
  await using client = await connect<Functions>({ nodes: cluster.addresses });
  const document = await client.open("note", "long");
  const { body } = document.state;
  const random = seededRandom(number, "long-documents");
  for (let done = 0; done < count; done += 10) {
    let cursor = randomBelow(random, body.length + 1);
    for (let key = 0; key < 10; key++) {
      if (cursor > 0 && random() < 0.3) body.delete(--cursor, 1);
      else body.insert(cursor++, "etaoin shrdlu"[randomBelow(random, 13)]!);
    }
    await document.saved();
  }
}

async function documentId({ cluster }: Stage<Functions>): Promise<number | undefined> {
  using client = yjsClient(cluster.addresses[0]!, "note/long");
  await client.synced;
  return stampsIn(Y.encodeStateVector(client.doc))[0];
}

/** Opens both in turns. Nodes store these bytes, and parse them into the same objects as here. */
async function compare({ client, smoke }: Stage<Functions>) {
  const both = ["long", "new"].map((key) => ({
    key,
    times: [] as number[],
    update: Y.encodeStateAsUpdate(new Y.Doc()),
  }));
  for (let round = 0; round < (smoke ? 1 : 21); round++) {
    for (const one of both) {
      const startedAt = performance.now();
      await using document = await client.open("note", one.key);
      one.times.push(performance.now() - startedAt);
      one.update = Y.encodeStateAsUpdate(document.doc);
    }
  }
  const [long, fresh] = both.map(({ times, update }) => ({
    bytes: update.length,
    openMs: median(times),
    memory: smoke ? 0 : parsedBytes(update),
  }));
  const ratio = (name: "bytes" | "memory" | "openMs") =>
    Number((long![name] / fresh![name]).toFixed(2));
  const told = [long!, fresh!].map(
    ({ bytes, memory, openMs }) => `${bytes} B, ${memory} B parsed, ${openMs.toFixed(1)} ms`,
  );
  return {
    bytes: ratio("bytes"),
    memory: ratio("memory"),
    openMs: ratio("openMs"),
    told: told.join("; new: "),
  };
}

function parsedBytes(update: Uint8Array): number {
  const meter = new LoadMeter();
  const docs: Y.Doc[] = [];
  meter.take();
  const { liveBytes } = meter.take();
  while (docs.length * update.length < 1e7)
    Y.applyUpdate(docs[docs.push(new Y.Doc()) - 1]!, update);
  return Math.round((meter.take().liveBytes - liveBytes) / docs.length);
}

export const proof = clusterProof("test/proof/support/documents/functions.ts", {
  control: "a fresh document keeps the history",
  fault: [
    "src/state/documents/document-draft.ts",
    "? fresh : undefined",
    "? requireYjs().encodeStateAsUpdate(document) : undefined",
  ],
  run,
});
