/**
 * `slow-readers`: watchers follow a value and editors a text, each of 4 KiB and rewritten 20 times a second.
 * In every other run one watcher and two editors, one of each kind, read nothing from their sockets.
 */
import { setTimeout as pause } from "node:timers/promises";
import { connect, type Client } from "latticework/client";
import type { Awareness } from "y-protocols/awareness";
import type * as Y from "yjs";
import { median } from "../../../bench/lib/statistics.ts";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import { TcpProxy } from "../../support/tcp-proxy.ts";
import { yjsClient } from "../../support/yjs-client.ts";
import { clusterProof, type Stage } from "../support/cluster-proof.ts";
import type { Functions } from "../support/documents/functions.ts";
import { atMost, none } from "../proof.ts";
import { targets } from "../targets.ts";

const target = targets.slowReaders;
const intervalMs = 50;
const textBytes = 4 * 1024;
const kinds = ["ticker", "page"] as const;
type Kind = (typeof kinds)[number];

/** Each text begins with the time at which it was written. */
class Readers {
  readonly delays = { ticker: [] as number[], page: [] as number[] };
  readonly #clients: Client<Functions>[] = [];
  readonly #yjsClients: Disposable[] = [];

  async watcher(address: string, isTimed = true): Promise<() => string> {
    const client = await this.#connect(address);
    let shown = "";
    void (async () => {
      for await ({ text: shown } of client.get("ticker", "a").watch())
        if (isTimed) this.#note("ticker", shown);
    })();
    return () => shown;
  }

  async editor(address: string, isTimed = true): Promise<{ body: Y.Text; awareness: Awareness }> {
    const {
      state: { body },
      awareness,
    } = await (await this.#connect(address)).open("page", "a");
    if (isTimed) body.observe(() => this.#note("page", body.toJSON()));
    return { body, awareness };
  }

  async yjsEditor(address: string, isTimed = true) {
    const client = yjsClient(address, "page/a");
    this.#yjsClients.push(client);
    await client.synced;
    if (isTimed) client.body.observe(() => this.#note("page", client.body.toJSON()));
    return { ...client, awareness: client.provider.awareness };
  }

  takeP99(kind: Kind): number {
    const sorted = Float64Array.from(this.delays[kind].splice(0)).sort();
    return sorted[Math.floor(0.99 * sorted.length)] ?? NaN;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const client of this.#yjsClients) client[Symbol.dispose]();
    await Promise.all(this.#clients.map((client) => client.close()));
  }

  async #connect(address: string): Promise<Client<Functions>> {
    const client = await connect<Functions>({ nodes: [address], direct: false });
    this.#clients.push(client);
    return client;
  }

  #note(kind: Kind, text: string): void {
    this.delays[kind].push(performance.now() - parseFloat(text));
  }
}

/** @returns the last text of each kind */
async function write(
  { client }: Stage<Functions>,
  count: number,
  bytes = textBytes,
): Promise<Record<Kind, string>> {
  const last = { ticker: "", page: "" };
  for (let n = 0; n < count; n++) {
    for (const kind of kinds) {
      last[kind] = "".padEnd(bytes, `${performance.now()} `);
      await Promise.all([
        client.get(kind, "a").replace(last[kind]),
        pause(intervalMs / kinds.length),
      ]);
    }
  }
  return last;
}

async function gather({ client, cluster, smoke }: Stage<Functions>, readers: Readers) {
  const [watched = "", edited = ""] = await Promise.all(
    kinds.map(
      async (kind) =>
        cluster.node((await client.get(kind, "a").with({ reply: "full" }).replace("0")).node)
          .address,
    ),
  );
  for (let n = 1; n < (smoke ? 5 : target.readers); n++) {
    await readers.watcher(watched);
    if (n > 2) await (n % 2 === 0 ? readers.editor(edited) : readers.yjsEditor(edited));
  }
  const proxies = await Promise.all([watched, edited].map((address) => TcpProxy.to(address)));
  const [herald, yjs] = [await readers.editor(edited), await readers.yjsEditor(edited, false)];
  const editors = [yjs, await readers.editor(proxies[1]!.address, false)];
  const shown = await readers.watcher(proxies[0]!.address, false);
  return {
    closeCodes: yjs.closeCodes,
    /** @returns what lets them go on, and says how many of them end with another text */
    stall() {
      const socket = yjs.socket();
      socket.pause();
      for (const proxy of proxies) proxy.cut("down");
      return async (last: Record<Kind, string>): Promise<number> => {
        socket.resume();
        for (const proxy of proxies) proxy.heal();
        // It comes behind all edits.
        const mark = performance.now();
        herald.awareness.setLocalState({ mark });
        const hasHeard = ({ awareness }: typeof herald) =>
          awareness.getStates().get(herald.awareness.clientID)?.["mark"] === mark;
        await until(
          "the stalled have caught up",
          patienceMs,
          () => editors.every(hasHeard) && shown() === last.ticker,
        );
        return editors.filter(({ body }) => body.toJSON() !== last.page).length;
      };
    },
    [Symbol.asyncDispose]: async () => {
      for (const proxy of proxies) await proxy.close();
    },
  };
}

async function run(stage: Stage<Functions>) {
  const { cluster, smoke, say } = stage;
  await using readers = new Readers();
  await using slow = await gather(stage, readers);
  const count = smoke ? 80 : target.stallMs / intervalMs;
  const memory = async () =>
    (await Promise.all(cluster.nodes.map((node) => node.load()))).reduce(
      (sum, { liveBytes }) => sum + liveBytes,
      0,
    );
  /** In thirds, since a connection that has been dropped holds nothing any more. */
  const measure = async () => {
    const before = await memory();
    for (const kind of kinds) readers.takeP99(kind);
    let [last, most] = [{ ticker: "", page: "" }, before];
    for (let third = 0; third < 3; third++) {
      last = await write(stage, count / 3);
      await pause(intervalMs);
      most = Math.max(most, await memory());
    }
    return {
      last,
      growth: most - before,
      ticker: readers.takeP99("ticker"),
      page: readers.takeP99("page"),
    };
  };
  await write(stage, count / 4);
  type Measured = Awaited<ReturnType<typeof measure>>;
  const runs: { usual: Measured; stalled: Measured; behind: number }[] = [];
  for (let n = 0; n < (smoke ? 1 : target.runs); n++) {
    const usual = smoke ? undefined : await measure();
    const resume = slow.stall();
    // More at once than a node keeps for editors: in a short stall, a repeated poll could keep up.
    if (smoke) await write(stage, 6, 16 * textBytes);
    const stalled = await measure();
    runs.push({ usual: usual ?? stalled, stalled, behind: await resume(stalled.last) });
    say(
      kinds
        .map(
          (kind) =>
            `${kind}: p99 ${usual?.[kind].toFixed(1) ?? "–"} and ${stalled[kind].toFixed(1)} ms`,
        )
        .join(", "),
    );
  }
  const p99 = (who: string, kind: Kind) => {
    const ratio = median(runs.map(({ usual, stalled }) => stalled[kind] / usual[kind]));
    return atMost(
      `p99 of the other ${who}, against runs without a stall`,
      Number(ratio.toFixed(3)),
      target.p99RatioMax,
    );
  };
  const growth = Math.max(...runs.map(({ stalled }) => stalled.growth)) / 2 ** 20;
  return {
    counts: {
      runs: runs.length,
      "close codes of y-websocket": slow.closeCodes.join(" ") || "none",
    },
    figures: [
      ...(smoke ? [] : [p99("watchers", "ticker"), p99("editors", "page")]),
      atMost("growth of all nodes together", growth, target.growthMibMax, "MiB"),
      none(
        "stalled readers that end with another text",
        runs.reduce((sum, { behind }) => sum + behind, 0),
      ),
    ],
  };
}

export const proof = clusterProof("test/proof/support/documents/functions.ts", {
  control: "an editor that has fallen behind is not sent what it has missed",
  fault: [
    "src/features/documents/document-room.ts",
    "(document, vector)]",
    "(document, known === 0 ? vector : yjs.encodeStateVector(document))]",
  ],
  run,
});
