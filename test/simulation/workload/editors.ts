/**
 * Two editors and a handler write one document while there are faults. Both editors sleep for a while, so
 * that it is compacted under edits that they have not saved. Every edit inserts a character of its own.
 */
import { isDeepStrictEqual } from "node:util";
import { connectWith, loadDocuments, type Client } from "../../../src/client/client.ts";
import { mergePatienceMs } from "../../../src/client/documents/document-link.ts";
import type { LiveDocument } from "../../../src/client/documents/live-document.ts";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { crdt, type List, type Text } from "../../../src/definition/kinds.ts";
import { randomBelow, type Random } from "../../../src/model/random.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import type { VirtualNode } from "../../../src/platform/virtual/virtual-node.ts";
import type { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import type { History } from "../history.ts";
import type { Violations } from "../judges/invariants.ts";
import type { Scenario } from "../scenario.ts";

const forbidden = "!";
const catchUpMs = 3 * mergePatienceMs;

function pad(whenSplit: "serve" | "refuse") {
  return defineFunction({
    whenSplit,
    state: { body: crdt.text(), items: crdt.list<string>() },
    documents: { read: true, write: true, compactAfterMs: 200 },
    onEdit: ({ after }) => !after.body.includes(forbidden),
    handlers: {
      write({ state, random }, mark: string) {
        write(state, mark, random);
      },
    },
    queries: { read: ({ state }) => [state.body.toString(), state.items.toArray().join("")] },
  });
}

export const editedFunctions = { pad: pad("serve"), strictPad: pad("refuse") };
type Functions = typeof editedFunctions;

function write(
  state: { body: Text; items: Pick<List<string>, "length" | "insert"> },
  mark: string,
  random: Random,
): void {
  const { body, items } = state;
  const at = randomBelow(random, body.length + 1);
  body.insert(at, `history${mark}`);
  body.delete(at, "history".length);
  items.insert(randomBelow(random, items.length + 1), mark);
}

interface Editor {
  readonly platform: VirtualNode;
  readonly client: Client<Functions>;
  readonly document: LiveDocument<Functions["pad"]>;
  /** The nodes that the editor was given. Asleep, or if it is not `direct`, it learns of no others. */
  readonly given: readonly string[];
}

export class Editors {
  readonly #cluster: SimulatedCluster;
  readonly #scenario: Scenario;
  readonly #random: Random;
  readonly #name: keyof Functions;
  readonly #editors: Editor[] = [];
  /** By editors, and by handlers that have answered. */
  readonly #written: string[] = [];
  /** Edits that are merged as text are judged together, so a run has refusals or sleep. */
  readonly #hasRefusals: boolean;
  #stored: readonly string[] = [];
  #shown: readonly (readonly string[])[] = [];
  #wasReplaced = false;
  /** Whether all nodes that an editor knows of have left, so that it could not save its last edits. */
  #hasStranded = false;

  constructor(cluster: SimulatedCluster, scenario: Scenario) {
    this.#cluster = cluster;
    this.#scenario = scenario;
    this.#random = seededRandom(scenario.seed, "editors");
    this.#name = this.#random() < 0.5 ? "pad" : "strictPad";
    this.#hasRefusals = this.#random() < 0.3;
  }

  async start(): Promise<void> {
    const { time } = this.#cluster;
    const { editCount, durationMs } = this.#scenario;
    await time.standStill(loadDocuments());
    for (const name of ["editor-1", "editor-2"])
      this.#editors.push(await time.settled(this.#open(name)));
    for (let n = 0; n < editCount; n++) {
      time.timers.after(this.#random() * durationMs, () => this.#edit(this.#editors[n % 2]!, n));
    }
    if (this.#hasRefusals) return;
    const nightAt = (0.2 + 0.2 * this.#random()) * durationMs;
    for (const [at, editor] of this.#editors.entries()) {
      time.timers.after(nightAt, () =>
        [0, 2].forEach((n) => this.#edit(editor, editCount + at + n)),
      );
      time.timers.after(nightAt + 3 * this.#random(), () => editor.platform.sleep());
      time.timers.after(nightAt + (0.45 + 0.1 * this.#random()) * durationMs, () =>
        editor.platform.wake(),
      );
    }
  }

  /** When the faults have stopped. @param rest waits until nothing is under way */
  async finish(rest: () => Promise<void>): Promise<void> {
    const { time } = this.#cluster;
    const nodes = this.#cluster.running().map(({ identity }) => identity.id);
    const reader = await time.settled(this.#cluster.connect<Functions>(nodes));
    const isStranded = ({ given, client }: Editor): boolean =>
      !client.status().connected && !given.some((id) => nodes.includes(id));
    for (const until = time.now + catchUpMs; time.now < until;) {
      this.#stored = await time.settled(reader.get(this.#name, "p").read());
      const editors = this.#editors.filter((editor) => !isStranded(editor));
      this.#hasStranded = editors.length < this.#editors.length;
      this.#shown = editors.map(({ document: { state, isSaved } }) =>
        isSaved ? [state.body.toJSON(), state.items.toArray().join("")] : [],
      );
      if (this.#shown.every((shown) => isDeepStrictEqual(shown, this.#stored))) break;
      await time.sleep(1_000);
    }
    for (const { client } of [...this.#editors, { client: reader }])
      // A stranded editor is told that its edits are lost.
      await time.settled(Promise.allSettled([client.close()]));
    // It is compacted once more.
    await time.sleep(4_000);
    await rest();
  }

  judge({ lossy, hasDisks, wasDegraded, endCount }: History, violations: Violations): void {
    for (const shown of this.#shown) {
      violations.check("C27", isDeepStrictEqual(shown, this.#stored), () =>
        JSON.stringify([shown, this.#stored]),
      );
    }
    const hadFork = this.#name === "pad" && wasDegraded;
    const isLossy = lossy.length > 0 && !hasDisks;
    const mayLose =
      isLossy ||
      this.#hasStranded ||
      (hadFork && endCount > 0) ||
      (this.#hasRefusals && this.#wasReplaced);
    // An edit that a fork has taken without its editor knowing is merged as text by both.
    const mayDouble = (hadFork || isLossy) && this.#wasReplaced;
    for (const stored of this.#stored) {
      const wrong = this.#written.filter((mark) => {
        const count = stored.split(mark).length - 1;
        return count === 0 ? !mayLose : count > 1 && !mayDouble;
      });
      const isClean = wrong.length === 0 && !/[ -~]/.test(stored);
      violations.check("C28", isClean, () => `${this.#name}: ${wrong.join("")} in ${stored}`);
    }
  }

  async #open(name: string): Promise<Editor> {
    const { time, network, lives } = this.#cluster;
    const platform = time.node(name);
    const given = [...lives.keys()];
    const nodes = given.map((id) => this.#cluster.addressOf(id));
    const transport = network.transportFor(name, platform.input);
    const client = await connectWith<Functions>(
      { nodes, direct: this.#random() < 0.5 },
      { platform, transport },
    );
    const document = await client.open(this.#name, "p");
    // It would be renewed in real time.
    document.awareness.setLocalState(null);
    document.on("replaced", () => (this.#wasReplaced = true));
    return { platform, client, document, given };
  }

  #edit({ platform, client, document }: Editor, number: number): void {
    if (platform.state !== "running") return;
    const mark = String.fromCharCode(0x4e00 + number);
    const { body, items } = document.state;
    const draw = this.#random();
    if (draw < 0.2) {
      const handle = client.get(this.#name, "p").with({ reply: "full" });
      // Without a majority a call may run on both sides.
      handle.write(mark).then(
        ({ degraded }) => degraded || this.#written.push(mark),
        () => undefined,
      );
    } else if (draw < 0.4 && this.#hasRefusals)
      body.insert(randomBelow(this.#random, body.length + 1), forbidden);
    else {
      const list = {
        length: items.length,
        insert: (at: number, ...added: string[]) => items.insert(at, added),
      };
      document.doc.transact(() => write({ body, items: list }, mark, this.#random));
      this.#written.push(mark);
    }
  }
}
