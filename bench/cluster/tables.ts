/** Calls on a small and a large table, which are two keys of the same three nodes. */
import assert from "node:assert/strict";
import { connect } from "../../src/entry/client.ts";
import {
  fill,
  messageKey,
  roomOf,
  rowOf,
  type Room,
} from "../../test/proof/support/long-chat/chat.ts";
import { functions, type Functions } from "../../test/proof/support/long-chat/functions.ts";
import { startNode } from "../lib/start-node.ts";
import type { Caller, Subject } from "../lib/subject.ts";
import { hasShare, until } from "./copies.ts";
import { operationName, rowCounts } from "./table-sizes.ts";

const nodeCount = 3;

export const tables: Subject = {
  async serve(join) {
    const node = await startNode({ functions, listen: { port: 0 }, join, logger: "silent" });
    if (join.length === nodeCount - 1) await until(() => hasShare(node, nodeCount));
    return node.address;
  },
  async connect(nodes) {
    const client = await connect<Functions>({ nodes });
    const callers = new Map<string, Caller>();
    for (const rowCount of Object.values(rowCounts)) {
      const room = roomOf(client, `room-${rowCount}`);
      await fill(room, 0, rowCount);
      const check = async (): Promise<void> => {
        assert.equal(await room.size(), rowCount);
      };
      for (const [name, call] of Object.entries(callsOn(room, rowCount))) {
        callers.set(operationName(name, rowCount), { call, check });
      }
    }
    const of = (operation: string): Caller => callers.get(operation)!;
    return { ...of(operationName("append", rowCounts.small)), of };
  },
};

function callsOn(room: Room, rowCount: number): Record<string, Caller["call"]> {
  let oldest = 0;
  return {
    append: () => room.slide({ row: rowOf(oldest + rowCount), oldest: messageKey(oldest++) }),
    async "last 50"() {
      assert.equal((await room.last(50)).length, 50);
    },
    // A random row is rarely on a page of the large table that was read recently.
    async rank() {
      const rank = Math.floor(Math.random() * rowCount);
      assert.equal(await room.rank(messageKey(oldest + rank)), rank);
    },
  };
}
