/**
 * Measures the memory that a full key takes, and how long a join or a restart with it blocks the
 * event loop. Each figure is that of the worst of three durable nodes.
 */
import {
  primaryOf,
  startChat,
  withRoom,
  lobby,
} from "../../test/proof/support/long-chat/chat-cluster.ts";
import { fill } from "../../test/proof/support/long-chat/chat.ts";
import { judgeWorst, number, type JudgedTarget } from "../lib/verdicts.ts";
import { rowCounts } from "./table-sizes.ts";
import { tablesBench } from "./tables-bench.ts";

const { name } = tablesBench;
const rowCount = rowCounts.large;
const memoryRatioMax = 1.5;
const blockMsMax = 100;

export async function measureFullKey(): Promise<JudgedTarget[]> {
  await using chat = await startChat({});
  const takeLoads = () => Promise.all(chat.nodes.map((node) => node.load()));
  const empty = await takeLoads();
  await withRoom(chat, (room) => fill(room, 0, rowCount));
  await chat.atRest();
  const written = await takeLoads();
  const loadsAfter = async (step: Promise<void>) => {
    await step;
    // Work that a node puts off until the key's first call counts too.
    await withRoom(chat, (room) => fill(room, rowCount - 1, rowCount));
    await chat.atRest();
    return takeLoads();
  };
  const moved = [
    ["a join", await loadsAfter(chat.replace(await primaryOf(chat)))],
    ["a restart", await loadsAfter(chat.restart([await primaryOf(chat)]))],
  ] as const;
  // Encoding takes time and memory, so it comes last.
  const bytes = await chat.nodes[0]!.encodedBytes(lobby);

  const memory = [["writing", written] as const, ...moved].map(([step, loads]) => {
    const says = `heap and buffers after ${step}, beside ${number(bytes / 2 ** 20)} MiB encoded`;
    const ratios = loads.map(({ liveBytes }, at) => (liveBytes - empty[at]!.liveBytes) / bytes);
    return judgeWorst({ name, says, limit: memoryRatioMax }, ratios);
  });
  const blocks = moved.map(([step, loads]) => {
    const says = `ms of the event loop's longest block during ${step}`;
    const times = loads.map(({ loopDelayMaxMs }) => loopDelayMaxMs);
    return judgeWorst({ name, says, limit: blockMsMax }, times);
  });
  return [...memory, ...blocks];
}
