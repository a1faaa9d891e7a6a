/**
 * Messages, and the frames that the last release whose newest protocol version was 7 wrote for them.
 * Released clients read and write these bytes: no entry changes but for properties that came later, which
 * then hold what is read from an end that does not send them. (Nodes speak a later version with each other.)
 */
import type { Message } from "../../src/wire/messages.ts";
import { callMessage } from "./link.ts";

const bytes = Uint8Array.of(1, 2, 3);
const nothing = new Uint8Array(0);
const identity = {
  id: "a",
  boot: 300,
  address: "ws://a:7400",
  zone: "north",
  weight: 1.5,
  settings: { partitionCount: 1024, replicas: 3, placementVersion: 1 },
};
const term = { number: 9, process: "a#1" };
const logPosition = { term, position: 400 };
/** By the frame, in hexadecimal digits; each is the first of its connection. */
export const version7: Readonly<Record<string, Message>> = {
  "01012d07070101660203646576010161ac020b77733a2f2f613a37343030056e6f727468000000000000f83f80080301":
    {
      type: "hello",
      protocolMin: 7,
      protocolMax: 7,
      features: ["f"],
      channel: "bulk",
      cluster: "dev",
      node: identity,
    },
  "0102280700036465760161ac020b77733a2f2f613a37343030056e6f727468000000000000f83f80080301": {
    type: "welcome",
    protocol: 7,
    features: [],
    cluster: "dev",
    node: identity,
  },
  "01030705026e6f01ad02": {
    type: "refused",
    code: "boot_too_low",
    message: "no",
    rememberedBoot: 301,
  },
  "01040104": { type: "goodbye", reason: "done" },
  "01050101": { type: "echo", reply: true },
  "01101f00000102030000000103046361727405616c6963650503616464f403010203": callMessage({
    input: bytes,
  }),
  "01105f3f80200102030000000103046361727405616c6963650503616464f403070163ac02ab02024d036167650206636172742f61077e636172742f620909036123319003000102030405060708090a0b0c0d0e0f10f0e0d0c0b0a0908001010203":
    callMessage({
      caller: "c",
      number: 300,
      received: 299,
      acks: 2,
      piped: true,
      ageTime: 77,
      ageId: "age",
      chain: ["cart/a", "~cart/b"],
      seen: logPosition,
      input: bytes,
      trace: "00-0102030405060708090a0b0c0d0e0f10-f0e0d0c0b0a09080-01",
    }),
  "01110a01020201030161010203": {
    type: "reply",
    id: 1,
    flags: 2,
    copies: 2,
    hops: 1,
    node: "a",
    seen: undefined,
    value: bytes,
  },
  "0111110104020103016101030905036123319003": {
    type: "reply",
    id: 1,
    flags: 4,
    copies: 2,
    hops: 1,
    node: "a",
    seen: [{ partition: 3, mark: logPosition }],
    value: nothing,
  },
  "011211011101140301610501620163016d010203": {
    type: "failure",
    id: 1,
    code: "degraded_offered",
    message: "m",
    indeterminate: true,
    retryAfterMs: 20,
    node: "a",
    primary: "b",
    call: "c",
    data: bytes,
  },
  "011302ac02": { type: "cancel", id: 300 },
  "01202e034d020101610877733a2f2f613a310501010101000101046361727401036164640105746f74616c0102b0ea0100":
    {
      type: "table",
      version: 3,
      tableId: 77,
      partitionCount: 2,
      members: [{ id: "a", address: "ws://a:1", boot: 5 }],
      full: true,
      owners: [{ partition: 1, members: [0] }],
      functions: [
        {
          name: "cart",
          handlers: ["add"],
          queries: ["total"],
          whenSplit: "refuse",
          acks: 2,
          deadlineMs: 30_000,
          stateless: false,
        },
      ],
    },
  "012218010203046361727401780505746f74616c01030102030176": {
    type: "watch",
    id: 1,
    partition: 2,
    functionName: "cart",
    key: "x",
    field: "total",
    query: true,
    input: bytes,
    resume: "v",
  },
  "01230101": { type: "unwatch", id: 1 },
  "0124080101760003010203": {
    type: "snapshot",
    id: 1,
    version: "v",
    degraded: false,
    value: bytes,
  },
  "01250a01017601770103010203": {
    type: "change",
    id: 1,
    base: "v",
    version: "w",
    degraded: true,
    difference: bytes,
  },
  "0126070101016d030162": {
    type: "watch-end",
    id: 1,
    code: "not_found",
    message: "m",
    primary: "b",
  },
};
