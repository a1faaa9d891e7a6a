/**
 * `write-together`: an unmodified `y-websocket` client, `client.open` in Chromium and a handler write pieces
 * into one text. Its primary is killed while they type, and each client is offline for a while.
 */
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import { openModule } from "../../support/open-page.ts";
import { TcpProxy } from "../../support/tcp-proxy.ts";
import { yjsClient } from "../../support/yjs-client.ts";
import { clusterProof, type Stage } from "../support/cluster-proof.ts";
import type { Functions } from "../support/documents/functions.ts";
import { exactly, none } from "../proof.ts";
import { typePiece } from "../support/documents/typing.ts";
import type * as Page from "./write-together/page.ts";

declare const openWriter: typeof Page.openWriter;

async function run({ cluster, client, smoke, say }: Stage<Functions>) {
  const [key = ""] = await cluster.keysLedBy(cluster.nodes[0]!, "page", 1);
  const handle = client.get("page", key);
  await using proxy = await TcpProxy.to(cluster.addresses[1]!);
  using yjs = yjsClient(cluster.addresses[2]!, `page/${key}`);
  await using chromium = await openModule("test/proof/interfaces/write-together/page.ts");
  const browser = await chromium.page.evaluateHandle((at) => openWriter(...at), [
    proxy.address,
    key,
  ] as const);
  const random = seededRandom(1, "write-together");
  const written: string[] = [];
  const next = (who: string): string => written[written.push(`<${who}${written.length}>`) - 1]!;
  const type = async (): Promise<void> => {
    for (let round = 0; round < (smoke ? 20 : 200); round++) {
      await Promise.all([
        typePiece(yjs.body, next("y"), random()),
        browser.evaluate((writer, what) => writer.type(...what), [next("c"), random()] as const),
        handle.add(next("h")),
      ]);
    }
  };
  await type();
  await Promise.all([type(), cluster.nodes[0]!.kill()]);
  say("the primary was killed");
  yjs.provider.disconnect();
  await type();
  yjs.provider.connect();
  proxy.cut("up", "down");
  await Promise.all([type(), cluster.restart(0)]);
  proxy.reset();
  proxy.heal();
  say("each client has been offline");
  await type();
  let texts: string[] = [];
  await until("all have the last pieces", patienceMs, async () => {
    texts = [
      await handle.text(),
      yjs.body.toJSON(),
      await browser.evaluate((writer) => writer.text()),
    ];
    return texts.every((text) => written.slice(-3).every((piece) => text.includes(piece)));
  });
  const found = texts[0]!.match(/<\w+>/g) ?? ([] as string[]);
  return {
    counts: { pieces: written.length, characters: texts[0]!.length },
    figures: [
      exactly("different texts in the end", new Set(texts).size, 1),
      none("pieces lost or torn", written.filter((piece) => !found.includes(piece)).length),
      none("pieces doubled", found.length - new Set(found).size),
      none("characters outside of pieces", texts[0]!.length - found.join("").length),
    ],
  };
}

export const proof = clusterProof("test/proof/support/documents/functions.ts", {
  control: "nodes undo what a client has typed offline",
  fault: [
    "src/state/documents/document-draft.ts",
    "?? judge(step)",
    '?? (update.length > 200 ? "" : judge(step))',
  ],
  run,
});
