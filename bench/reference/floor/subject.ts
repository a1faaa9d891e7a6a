/**
 * The floor of the flights: what they cost in a crude Node.js program that makes the same promises. It runs
 * the example's handlers in three processes that exchange JSON. A call is answered, and its sends leave,
 * once a majority holds its changes. Calls and sends are recorded so that each runs once.
 *
 * It has no takeover, rollback, validation, traces, limits or partitions, and its fields cannot be merged.
 */
import { once } from "node:events";
import { setTimeout as pause } from "node:timers/promises";
import type { WebSocket } from "ws";
import { flying } from "../../lib/flights.ts";
import type { Subject } from "../../lib/subject.ts";
import { AnswerRing } from "../answer-ring.ts";
import { dial, listen, onFrame } from "../sockets.ts";
import { FloorNode, type NodeMessage, type NumberedCall } from "./floor-node.ts";
import type { Call } from "./keys.ts";
import { client, leaderOf } from "./ledger.ts";

const lookMs = 10;
/** Whoever dials says its index first. A connection with this one only asks for the arrivals of airports. */
const auditor = client + 1;

/** The node of this process, if it is a server. */
let node: FloorNode;

export const floor: Subject = {
  async serve(earlier) {
    const self = earlier.length;
    const sockets: WebSocket[] = [];
    node = new FloorNode(self, (to, message) => tell(sockets[to]!, message));
    for (const [to, address] of earlier.entries()) {
      const socket = (sockets[to] = await dialAs(self, address));
      onMessage(socket, (message) => take(to, message, socket));
    }
    return listen((socket) => {
      let from: number | undefined;
      onMessage(socket, (message) => {
        if (from !== undefined) return take(from, message, socket);
        from = message as number;
        sockets[from] = socket;
      });
    });
  },
  async finish() {
    while (!node.isIdle) await pause(lookMs);
  },
  async connect(addresses) {
    const links = await Promise.all(addresses.map(linkTo));
    const audits = await Promise.all(addresses.map((address) => dialAs(auditor, address)));
    return flying({
      fly: (flight) =>
        links[leaderOf(flight.origin)]!(["airport", flight.origin, "depart", flight]),
      async arrivalsAt(airport) {
        const counts = await Promise.all(audits.map((socket) => ask(socket, airport)));
        if (new Set(counts).size > 1) throw new Error(`the copies of ${airport} differ`);
        return counts[0]!;
      },
    });
  },
};

function take(from: number, message: unknown, socket: WebSocket): void {
  if (from === auditor) tell(socket, node.keys.arrivalsAt(message as string));
  else if (from !== client) node.receive(from, message as NodeMessage);
  else for (const [id, call] of message as NumberedCall[]) node.run(id, call);
}

/** Returns a function that calls a node. Calls that are made together share a message. */
async function linkTo(address: string): Promise<(call: Call) => Promise<unknown>> {
  const socket = await dialAs(client, address);
  const answers = new AnswerRing();
  const unsent: NumberedCall[] = [];
  let answeredCount = 0;
  onMessage(socket, (numbers) => {
    // A node answers in order.
    for (const number of numbers as number[]) answers.resolve(number, answeredCount++);
  });
  return (call) => {
    if (unsent.length === 0) process.nextTick(() => tell(socket, unsent.splice(0)));
    unsent.push([[client, answers.next, answeredCount], call]);
    return answers.wait();
  };
}

async function dialAs(index: number, address: string): Promise<WebSocket> {
  const socket = await dial(address);
  tell(socket, index);
  return socket;
}

async function ask(socket: WebSocket, airport: string): Promise<number> {
  tell(socket, airport);
  return Number(await once(socket, "message").then(([frame]) => String(frame)));
}

function tell(socket: WebSocket, message: unknown): void {
  socket.send(JSON.stringify(message));
}

function onMessage(socket: WebSocket, handle: (message: unknown) => void): void {
  onFrame(socket, (frame) => handle(JSON.parse(frame.toString())));
}
