/**
 * `long-chat`: a table that nearly fills its key is moved in every way that a key can be, between
 * real processes. After each step, every row is read and compared.
 *
 *   write, and kill the primary ─▶ replace each node ─▶ restart all ─┬▶ back up ─▶ restore
 *                                                                    └▶ export ─▶ import
 *
 * Every node is replaced, so whichever one answers has received the table by joining. The restore
 * and the import each go into a new cluster.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { CliProcess } from "../../cli/cli-process.ts";
import { Plant } from "../../support/plant.ts";
import { smokeCluster } from "../../support/real-cluster.ts";
import { none, type Figure, type Proof, type ProofOptions, type Verdict } from "../proof.ts";
import type { DurableCluster } from "../support/durable-cluster.ts";
import {
  primaryOf,
  startChat,
  withRoom,
  lobby,
  type ChatClusterOptions,
} from "../support/long-chat/chat-cluster.ts";
import { countWrongRows, fill } from "../support/long-chat/chat.ts";
import { targets } from "../targets.ts";

/** Even the smoke's table takes several lines of a backup or an export. */
const smokeMessages = 20_000;

async function run({ control, smoke, say }: ProofOptions): Promise<Verdict> {
  const judge = new Judge(smoke ? smokeMessages : targets.longChat.messages, say);
  const folder = await mkdtemp(path.join(tmpdir(), "long-chat-files-"));
  const files = { restore: path.join(folder, "backup"), import: path.join(folder, "all.ndjson") };
  const plant = control ? Plant.create() : undefined;
  const options = { root: plant?.root, partitions: smoke ? smokeCluster.partitions : undefined };
  try {
    plant?.change(
      "src/state/tables/page.ts",
      "return [this, ...pagesOf(row)];",
      "return pagesOf(row);",
    );
    const bytes = await writeAndSave(options, files, judge);
    for (const [verb, file] of Object.entries(files)) {
      await using chat = await startChat(options);
      await stateCommand(chat, verb, file);
      await chat.atRest();
      await judge.readRows(chat, `the ${verb}`);
      await judge.noteSuspects(chat);
    }
    // Smokes run beside other tests, which may stall a node.
    const timed = smoke ? [] : [none("running nodes that were suspected", judge.suspects.size)];
    return {
      counts: { messages: judge.count, "MiB of the encoded key": (bytes / 2 ** 20).toFixed(1) },
      figures: [...judge.figures, ...timed],
      records: [],
    };
  } finally {
    plant?.remove();
    await rm(folder, { recursive: true });
  }
}

/** Runs the steps of the first cluster, and returns the encoded size of the room. */
async function writeAndSave(
  options: ChatClusterOptions,
  files: Readonly<Record<"restore" | "import", string>>,
  judge: Judge,
): Promise<number> {
  await using chat = await startChat(options);
  const earlyCount = Math.floor(0.9 * judge.count);
  await withRoom(chat, (room) => fill(room, 0, earlyCount));
  await judge.noteSuspects(chat);
  const primary = await primaryOf(chat);
  await withRoom(chat, (room) =>
    Promise.all([fill(room, earlyCount, judge.count), chat.nodes[primary]!.kill()]),
  );
  await judge.readRows(chat, "the kill");
  const indexes = [...chat.nodes.keys()];
  for (const offset of indexes) {
    await chat.replace((primary + offset) % indexes.length);
    await judge.noteSuspects(chat);
  }
  await judge.readRows(chat, "the joins");
  await judge.noteSuspects(chat);
  await chat.restart(indexes);
  await judge.readRows(chat, "the restart");
  await stateCommand(chat, "backup", files.restore);
  await stateCommand(chat, "export", files.import);
  await judge.noteSuspects(chat);
  return await chat.nodes[0]!.encodedBytes(lobby);
}

async function stateCommand({ nodes }: DurableCluster, verb: string, file: string): Promise<void> {
  const command = new CliProcess(["state", verb, file, "--node", nodes[0]!.address]);
  const { how, stderr } = await command.ended;
  if (how !== 0) throw new Error(`state ${verb} ended with ${how}: ${stderr}`);
}

class Judge {
  readonly count: number;
  readonly figures: Figure[] = [];
  /** The process ids of the nodes that were suspected while they ran. */
  readonly suspects = new Set<number>();
  readonly #say: ProofOptions["say"];

  constructor(count: number, say: ProofOptions["say"]) {
    this.count = count;
    this.#say = say;
  }

  async readRows(chat: DurableCluster, step: string): Promise<void> {
    this.#say(`reading every row after ${step}`);
    const wrongCount = await withRoom(chat, (room) => countWrongRows(room, this.count));
    this.figures.push(none(`wrong rows after ${step}`, wrongCount));
  }

  async noteSuspects(chat: DurableCluster): Promise<void> {
    for (const pid of await chat.suspects()) this.suspects.add(pid);
  }
}

export const proof: Proof = { control: "a new page replaces the full one before it", run };
