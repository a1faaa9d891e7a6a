/** Arbitrary messages of every type, within what the wire accepts. */
import * as fc from "fast-check";
import { ReadNote } from "../../src/wire/notes.ts";
import { blankSummary } from "../../src/model/entity-summary.ts";
import { recordOf } from "../../src/wire/record.ts";
import { transactionOf } from "../../src/wire/transaction.ts";
import type { Acks, OwnReadFrom, WhenSplit } from "../../src/model/acks.ts";
import { errorCodes } from "../../src/model/error.ts";
import type { Term } from "../../src/model/term.ts";
import { isTraceparent } from "../../src/model/traceparent.ts";
import type { MembershipMessage, MemberUpdate } from "../../src/wire/membership-messages.ts";
import type { MessageType } from "../../src/wire/message-codes.ts";
import { replyFlags, type Message, type NodeIdentity } from "../../src/wire/messages.ts";
import type {
  Commit,
  CopyImage,
  ImageEntity,
  ImagePiece,
  Owners,
  PartitionMessage,
  Standing,
} from "../../src/wire/replication-messages.ts";
import { lockReports, validations, type Step } from "../../src/wire/step-messages.ts";

export type MessageOf<T extends MessageType> = Extract<Message, { readonly type: T }>;

const count = fc.oneof(fc.nat(300), fc.maxSafeNat());
const byte = fc.nat(255);
const flag = fc.boolean();
const text = fc.oneof(fc.string({ maxLength: 30 }), fc.string({ unit: "grapheme", maxLength: 20 }));
const name = fc.oneof(
  fc.constantFrom("", "a", "node-1", "127.0.0.1:7400", "__proto__", "x".repeat(200)),
  text,
);
const digits = (length: number): fc.Arbitrary<string> =>
  fc
    .array(fc.nat(15), { minLength: length, maxLength: length })
    .map((all) => all.map((digit) => digit.toString(16)).join(""));
const trace = fc.oneof(
  fc.constant(""),
  fc
    .tuple(digits(32), digits(16), digits(2))
    .map((parts) => `00-${parts.join("-")}`)
    .filter(isTraceparent),
);
const bytes = fc.uint8Array({ maxLength: 40 }).map((array) => Uint8Array.from(array));

function listOf<T>(item: fc.Arbitrary<T>): fc.Arbitrary<readonly T[]> {
  return fc.array(item, { maxLength: 5 });
}

function maybe<T>(of: fc.Arbitrary<T>): fc.Arbitrary<T | undefined> {
  return fc.option(of, { nil: undefined });
}

function plain<T extends object>(properties: {
  readonly [K in keyof T]: fc.Arbitrary<T[K]>;
}): fc.Arbitrary<T> {
  return fc.record<T>(properties, {
    noNullPrototype: true,
  });
}

/** An object with these properties; those under `optional` may be missing. */
function record<T extends object>(
  required: {
    readonly [K in keyof T as object extends Pick<T, K> ? never : K]: fc.Arbitrary<T[K]>;
  },
  optional: {
    readonly [K in keyof T as object extends Pick<T, K> ? K : never]-?: fc.Arbitrary<
      NonNullable<T[K]>
    >;
  },
): fc.Arbitrary<T> {
  const properties = { ...required, ...optional } as Record<string, fc.Arbitrary<unknown>>;
  return fc.record(properties, {
    requiredKeys: Object.keys(required),
    noNullPrototype: true,
  }) as fc.Arbitrary<T>;
}

const identity: fc.Arbitrary<NodeIdentity> = record<NodeIdentity>(
  {
    id: text,
    boot: count,
    address: text,
    zone: text,
    weight: fc.double(),
    settings: record<NodeIdentity["settings"]>(
      { partitionCount: count, replicas: count, placementVersion: count },
      {},
    ),
  },
  {},
);

const update: fc.Arbitrary<MemberUpdate> = record<MemberUpdate>(
  {
    id: name,
    boot: count,
    refutations: count,
    status: fc.constantFrom("alive", "suspect", "dead", "left"),
    leaving: flag,
    restarts: count,
    damped: flag,
    address: text,
    zone: name,
    weight: fc.double(),
    from: name,
  },
  {},
);

const updates = listOf(update);

const membership: fc.Arbitrary<MembershipMessage> = fc.oneof(
  plain({ type: fc.constant("ping" as const), sequence: count, target: name, updates }),
  plain({
    type: fc.constant("ack" as const),
    sequence: count,
    clock: count,
    clockSynchronized: flag,
    updates,
  }),
  plain({ type: fc.constant("ping-request" as const), sequence: count, target: name, updates }),
  plain({ type: fc.constant("nack" as const), sequence: count }),
  plain({ type: fc.constant("gossip" as const), updates }),
  plain({ type: fc.constant("digest" as const), digest: fc.double(), reply: flag }),
  plain({ type: fc.constant("state" as const), members: updates, reply: flag }),
  plain({ type: fc.constant("link-lost" as const), node: name, boot: count }),
);

const term: fc.Arbitrary<Term> = record<Term>({ number: count, process: name }, {});
const processes = listOf(name);
const owners: fc.Arbitrary<Owners> = record<Owners>(
  {
    processes,
    position: count,
    previous: listOf(plain({ processes, position: count, hasDisks: flag })),
  },
  {},
);
const commit: fc.Arbitrary<Commit> = record<Omit<Commit, "parts" | "chunks" | "origin">>(
  { entity: text, writer: count, sequence: count, delta: bytes },
  { kind: fc.constantFrom(...(["begin", "whole", "reap", "missed", "continued"] as const)) },
);
const commitWithOrigin = fc
  .tuple(commit, fc.nat(300), count)
  .map(([each, half, previous]) => ({ ...each, origin: { first: 2 * half, previous } }));
const notes = listOf(fc.tuple(count, bytes).map((parts) => new ReadNote(...parts)));
const summary = plain({ digest: count, hash: count, expireAt: count, hasTasks: flag }).map(
  (some) => ({ ...blankSummary, ...some }),
);
const transaction = listOf(commit).map(transactionOf);
const standing: fc.Arbitrary<Standing> = record<Standing>(
  {
    promised: maybe(term),
    synced: maybe(term),
    position: count,
    owners: processes,
    primary: name,
    genesis: text,
  },
  {},
);
const streamPosition = plain({ synced: term, position: count });
const copyParts = {
  entities: listOf(plain({ name: text, image: bytes })),
  log: listOf(plain({ position: count, commit })),
};
const copy: fc.Arbitrary<CopyImage> = record<Omit<CopyImage, "bulk">>(
  {
    genesis: text,
    synced: term,
    position: count,
    committed: count,
    owners,
    newIncarnation: count,
    watermark: plain({ time: count, deliveryDeadline: count, position: count }),
    ...copyParts,
    notes,
    from: maybe(plain({ synced: term, position: count, committed: count })),
  },
  {},
);

type AnyOf = PartitionMessage | ImagePiece;
type PartitionMessageOf<T> = Extract<AnyOf, { readonly type: T }>;
type Partitions = {
  readonly [T in AnyOf["type"]]: fc.Arbitrary<Omit<PartitionMessageOf<T>, "type">>;
};

const partitionMessages: Partitions = {
  prepare: plain({ term, handover: flag, leap: flag, genesis: text }),
  promise: plain({
    term,
    synced: maybe(term),
    position: count,
    committed: count,
    owners,
    pledgedMs: count,
  }),
  refuse: plain({ term, standing }),
  stale: plain({ standing }),
  fetch: plain({ term, have: maybe(streamPosition) }),
  copy: plain({ term, copy }),
  snapshot: plain({ term, copy }),
  delta: plain({
    term,
    position: count,
    committed: count,
    commit: maybe(fc.oneof(commit, transaction)),
    after: maybe(count),
    notes: maybe(plain({ added: notes, dropped: listOf(count) })),
    owners: maybe(owners),
    watermark: maybe(plain({ time: count, deliveryDeadline: count })),
    sync: flag,
    defersAck: flag,
  }).map((delta) => ({
    ...delta,
    record: delta.commit && new Uint8Array(recordOf(delta.commit)),
    // A record that may wait arrives undecoded.
    commit: delta.after === undefined ? undefined : delta.commit,
  })),
  images: plain({
    term,
    base: count,
    position: count,
    entities: listOf(record<ImageEntity>({ name: text, image: bytes }, { summary })),
  }),
  synced: plain({ term, position: count }),
  compare: plain({ term, position: count, share: fc.option(count, { nil: undefined }) }),
  "sets-dropped": plain({ term, position: count }),
  kept: plain({ term, position: count }),
  committed: plain({ term, committed: count }),
  ack: plain({ term, position: count }),
  need: plain({ term, have: maybe(streamPosition) }),
  digest: plain({
    term,
    position: count,
    digest: fc.double(),
    content: maybe(plain({ share: count, sum: fc.double() })),
  }),
  removed: plain({ term, owners }),
  handover: plain({ term }),
  forked: plain({ commits: listOf(fc.oneof(commit, commitWithOrigin)) }),
  merged: plain({
    commits: listOf(plain({ entity: text, writer: count, sequence: count })),
  }),
  hello: plain({ standing }),
  piece: plain({
    image: count,
    index: count,
    entities: copyParts.entities,
    log: copyParts.log,
    rest: maybe(
      fc.oneof(
        plain({ type: fc.constant("snapshot" as const), term, copy }),
        plain({ type: fc.constant("copy" as const), term, copy }),
      ),
    ),
  }),
};

const partitionMessage = fc.oneof(
  ...Object.entries(partitionMessages).map(([type, fields]: [string, fc.Arbitrary<object>]) =>
    fields.map((rest) => ({ type, ...rest }) as AnyOf),
  ),
);

type Fields = { readonly [T in MessageType]: fc.Arbitrary<Omit<MessageOf<T>, "type">> };

const logPosition = plain({ term: plain({ number: count, process: name }), position: count });

const listing = {
  name: text,
  handlers: listOf(text),
  queries: listOf(text),
  whenSplit: fc.constantFrom("serve" as const, "refuse" as const),
  acks: count,
  deadlineMs: count,
  stateless: flag,
};

/** One of them says whether there are positions. */
function flagsOf({ flags, seen }: Omit<MessageOf<"reply">, "type">): number {
  return seen === undefined ? flags & ~replyFlags.seen : flags | replyFlags.seen;
}

const anyStep: fc.Arbitrary<Step> = fc.oneof(
  plain({
    type: fc.constant("prepare" as const),
    attempt: text,
    branch: text,
    decider: text,
    decides: flag,
    validates: fc.constantFrom(...validations),
    inSession: flag,
  }),
  plain({
    type: fc.constant("prepared" as const),
    attempt: text,
    written: listOf(text),
    holdsReads: flag,
    seen: listOf(plain({ partition: count, mark: logPosition })),
  }),
  plain({
    type: fc.constant("decide" as const),
    attempt: text,
    written: listOf(text),
    nodes: listOf(name),
  }),
  plain({ type: fc.constant("unprepared" as const), attempt: text, problem: text }),
  plain({
    type: fc.constantFrom("apply" as const, "abort" as const, "drop" as const),
    attempt: text,
  }),
  plain({ type: fc.constant("applied" as const), keys: listOf(fc.tuple(text, text)) }),
  plain({
    type: fc.constant("report" as const),
    attempt: text,
    report: fc.constantFrom(...lockReports),
  }),
);

const fields: Fields = {
  disk: plain({ state: fc.constantFrom("none", "works", "fails"), lives: listOf(count) }),
  candidacy: plain({ isCandidate: fc.boolean() }),
  behind: plain({ isBehind: fc.boolean() }),
  step: plain({ step: anyStep }),
  padding: plain({ bytes: fc.uint8Array() }),
  "lease-request": plain({ askedAt: count }),
  lease: plain({ askedAt: count, grants: listOf(plain({ partition: count, term: count })) }),
  generation: plain({ genesis: name, restoredAt: count, heldAt: count }),
  hello: record<Omit<MessageOf<"hello">, "type">>(
    {
      protocol: count,
      features: listOf(text),
      channel: fc.constantFrom("control", "data", "bulk"),
      cluster: text,
    },
    { node: identity },
  ),
  welcome: record<Omit<MessageOf<"welcome">, "type">>(
    { features: listOf(text), cluster: text, node: identity },
    { principal: text },
  ),
  refused: record<Omit<MessageOf<"refused">, "type">>(
    { code: fc.constantFrom("settings_mismatch", "same_node", "malformed"), message: text },
    { hint: count },
  ),
  goodbye: plain({ reason: fc.constantFrom("leaving", "duplicate_link", "idle", "closed") }),
  echo: plain({ reply: flag }),
  memory: plain({ level: fc.constantFrom("ample", "tight", "full"), percent: count }),
  call: plain({
    id: count,
    partition: count,
    tableId: fc.nat(0xffffffff),
    hop: byte,
    functionName: name,
    key: text,
    operation: name,
    metadata: plain({
      caller: name,
      number: count,
      path: text,
      endsAt: count,
      principal: name,
      user: name,
      outbox: flag,
      acks: fc.constantFrom<Acks | undefined>(undefined, "all", 1, 7),
      whenSplit: fc.constantFrom<WhenSplit | undefined>(undefined, "serve", "refuse"),
      readFrom: fc.constantFrom<OwnReadFrom>("primary", "any", "linearizable", 1, 2, 7),
      inSession: flag,
      ageTime: count,
      ageId: text,
      chain: listOf(text),
      readTag: text,
      trace,
    }),
    received: count,
    settled: count,
    order: maybe(
      plain({
        after: count,
        keyed: maybe(plain({ caller: name, number: count, received: count })),
      }),
    ),
    timeoutMs: count,
    retry: flag,
    degradedAllowed: flag,
    piped: flag,
    seen: maybe(logPosition),
    input: bytes,
  }),
  reply: plain({
    id: count,
    flags: byte,
    copies: byte,
    hops: byte,
    node: name,
    seen: maybe(listOf(plain({ partition: count, mark: logPosition }))),
    value: bytes,
  }).map((reply) => ({ ...reply, flags: flagsOf(reply) })),
  failure: record<Omit<MessageOf<"failure">, "type">>(
    {
      id: count,
      code: fc.constantFrom(
        ...errorCodes,
        "degraded_offered" as const,
        "late" as const,
        "early" as const,
      ),
      message: text,
      indeterminate: flag,
      retryAfterMs: count,
      node: name,
      primary: name,
      call: text,
      data: bytes,
    },
    { reason: text },
  ),
  cancel: plain({ id: count }),
  inspect: plain({ id: count, round: count }),
  inspected: plain({ round: count, hasNoEffect: flag }),
  time: plain({ time: count }),
  credentials: plain({ token: text }),
  renew: plain({}),
  table: record<Omit<MessageOf<"table">, "type">>(
    {
      version: count,
      tableId: count,
      partitionCount: count,
      members: listOf(plain({ id: text, address: text, boot: count })),
      full: flag,
      owners: listOf(plain({ partition: count, members: listOf(count) })),
    },
    { functions: listOf(plain(listing)) },
  ),
  primaries: plain({
    entries: listOf(plain({ partition: count, term: count })),
  }),
  watch: record<Omit<MessageOf<"watch">, "type">>(
    {
      id: count,
      partition: count,
      functionName: name,
      key: text,
      field: name,
      query: flag,
      input: bytes,
      resume: text,
    },
    { principal: text, maxUpdatesPerSecond: count, forward: flag, readsAny: flag },
  ),
  large: plain({ bytes: count }),
  unwatch: plain({ id: count }),
  sync: plain({ id: count, round: count }),
  synced: plain({ id: count, round: count, isCurrent: flag }),
  snapshot: plain({ id: count, version: text, degraded: flag, value: bytes }),
  change: plain({ id: count, base: text, version: text, degraded: flag, difference: bytes }),
  "watch-end": record<Omit<MessageOf<"watch-end">, "type">>(
    {
      id: count,
      code: fc.constantFrom(...errorCodes),
      message: text,
      primary: name,
    },
    { data: bytes, reason: text },
  ),
  functions: plain({ functions: listOf(plain({ ...listing, internal: listOf(text) })) }),
  membership: plain({ message: membership }),
  replication: plain({
    from: name,
    to: name,
    message: fc
      .tuple(
        plain({
          entries: listOf(plain({ partition: count, message: partitionMessage })),
          receipts: listOf(plain({ batch: count, except: listOf(count) })),
        }),
        maybe(plain({ batch: count, stamp: count })),
      )
      .map(([always, numbered]) => ({ ...always, ...numbered })),
  }),
};

export const messageTypes = Object.keys(fields) as readonly MessageType[];

export function anyMessageOf(type: MessageType): fc.Arbitrary<Message> {
  const rest: fc.Arbitrary<object> = fields[type];
  return rest.map((properties) => ({ type, ...properties }) as Message);
}

/** All that may follow a hand shake between nodes. */
export const anyMessage: fc.Arbitrary<Message> = fc.oneof(
  ...messageTypes.filter((type) => type !== "hello" && type !== "welcome").map(anyMessageOf),
);
