/**
 * Every name that the package exported, with the members that a program could use of it: of each type
 * that has some, and each word that its options took. It passes when it compiles.
 */
import { LatticeError, crdt, defineFunction, handler, pipe } from "latticework";
import type {
  Acks,
  AnyFunction,
  Arguments,
  AskHandle,
  AskOptions,
  CallOptions,
  Caller,
  CheckedHandler,
  ComputeOptions,
  Counter,
  CounterKind,
  CounterView,
  Definition,
  ErrorCode,
  ErrorDetails,
  Extreme,
  ExtremeKind,
  ExtremeView,
  Fail,
  Fitting,
  Flag,
  FlagKind,
  FlagView,
  FunctionDefinition,
  FunctionOptions,
  FunctionParts,
  FunctionSettings,
  Functions as AnyFunctions,
  Handle,
  HandleOf,
  HandlerContext,
  Handlers,
  IsStateless,
  Kind,
  KindName,
  LastOf,
  Live,
  Log,
  MapKind,
  MapOf,
  MapView,
  Operation,
  Operations,
  Plain,
  Queries,
  QueryContext,
  ReadFrom,
  ReaderCount,
  RefusalCode,
  Register,
  RegisterKind,
  RegisterView,
  Reply,
  Result,
  ScheduleOptions,
  SchemaIssue,
  SchemaResult,
  Sender,
  SetKind,
  SetOf,
  SetView,
  Shape,
  Stage,
  StandardSchema,
  StatefulOption,
  Stateless,
  StatelessContext,
  StatelessHandlers,
  StatelessParts,
  StatelessQueries,
  StatelessQueryContext,
  Text,
  TextKind,
  TextView,
  TimerView,
  Trace,
  Value,
  ValueMap,
  ValueMapKind,
  View,
  WhenSplit,
} from "latticework";
import { startNode } from "latticework/node";
import type {
  FailedSend,
  FailedSendFilter,
  FunctionStats,
  KeyStats,
  LogLevel,
  Logger,
  MemberState,
  MemberStatus,
  Node,
  NodeCounters,
  NodeEvent,
  NodeOptions,
  NodeStats,
  NodeStatus,
  Session,
  SessionOptions,
  StatsOptions,
  Usage,
} from "latticework/node";
import { LatticeError as ClientLatticeError, connect } from "latticework/client";
import type { Client, ConnectOptions, HandleOf as ClientHandleOf } from "latticework/client";
import { SimulatedNetwork, VirtualClock, clockConformance, createTestCluster, transportConformance } from "latticework/testing";
import type {
  Accept,
  Client as TestClient,
  Clock,
  ClockSubject,
  CloseReason,
  ConformanceCase,
  Connection,
  ConnectionHandlers,
  DialOptions,
  FailedSend as TestFailedSend,
  FailedSendFilter as TestFailedSendFilter,
  FrameTap,
  Ids,
  LinkModel,
  ListenOptions,
  Listener,
  LoopDelay,
  MemoryNetwork,
  NodeEvent as TestNodeEvent,
  NodePlatform,
  NodeStats as TestNodeStats,
  NodeStatus as TestNodeStatus,
  Platform,
  Random,
  RunOptions,
  RunOutcome,
  StatsOptions as TestStatsOptions,
  TestCluster,
  TestClusterOptions,
  TestNode,
  Timer,
  Timers,
  TraceIds,
  Transport,
  TransportSubject,
  VirtualNode,
  VirtualTimeOptions,
} from "latticework/testing";

const box = defineFunction({
  state: { count: crdt.counter() },
  handlers: { add: (ctx, by: number) => ctx.state.count.add(by) },
});
type State = typeof box extends FunctionDefinition<infer S, infer _H, infer _Q> ? S : never;
type Box = typeof box;
type Functions = { box: Box };

type Has<T, _Names extends keyof T> = T;
type Takes<T, _Words extends T> = T;

export type Members = [
  Has<AnyFunction, "isStateless" | "state" | "handlers" | "queries" | "settings">,
  Has<AskHandle<Box>, "with">,
  Has<AskOptions, "timeoutMs" | "signal">,
  Has<CallOptions, "timeoutMs" | "acks" | "whenSplit" | "readFrom" | "signal" | "idempotencyKey" | "ordered" | "reply" | "traceparent">,
  Has<ComputeOptions, "timeoutMs">,
  Has<Counter, "add" | "value">,
  Has<CounterKind, "kind">,
  Has<CounterView, "value">,
  Takes<
    ErrorCode,
    | "invalid_argument"
    | "not_found"
    | "already_exists"
    | "failed_precondition"
    | "aborted"
    | "unauthenticated"
    | "permission_denied"
    | "deadline_exceeded"
    | "cancelled"
    | "overloaded"
    | "unavailable"
    | "indeterminate"
    | "not_owner"
    | "too_large"
    | "incompatible"
    | "handler_error"
    | "internal"
  >,
  Has<ErrorDetails, "indeterminate" | "retryAfterMs" | "node" | "function" | "key" | "call" | "data" | "cause">,
  Has<Extreme, "observe" | "value">,
  Has<ExtremeKind, "kind">,
  Has<ExtremeView, "value">,
  Has<Flag, "enable" | "disable" | "value">,
  Has<FlagKind, "kind" | "wins">,
  Has<FlagView, "value">,
  Has<FunctionOptions, "acks" | "strictAcks" | "whenSplit" | "deadlineMs" | "version" | "description">,
  Has<
    FunctionParts<State, {}, {}>,
    "acks" | "strictAcks" | "whenSplit" | "deadlineMs" | "version" | "description" | "state" | "handlers" | "queries"
  >,
  Has<FunctionSettings, "acks" | "strictAcks" | "whenSplit" | "deadlineMs" | "version" | "description">,
  Has<Handle<Box>, "with" | "watch">,
  Has<HandleOf<Functions, "box">, "with" | "watch">,
  Has<
    HandlerContext<State>,
    | "state"
    | "send"
    | "schedule"
    | "cancelTimer"
    | "delete"
    | "sleep"
    | "afterCommit"
    | "fail"
    | "signal"
    | "key"
    | "caller"
    | "log"
    | "trace"
    | "now"
    | "random"
    | "get"
    | "timers"
    | "compute"
  >,
  Takes<KindName, "counter" | "max" | "min" | "register" | "flag" | "set" | "map" | "value-map" | "text">,
  Has<
    LatticeError,
    "name" | "code" | "retryable" | "indeterminate" | "retryAfterMs" | "node" | "function" | "key" | "call" | "data" | "message" | "cause"
  >,
  Has<Log, "debug" | "info" | "warn" | "error">,
  Has<MapOf<Counter, number>, "at" | "delete" | "clear" | "get" | "has" | "keys" | "values" | "entries" | "size">,
  Has<MapView<number>, "get" | "has" | "keys" | "values" | "entries" | "size">,
  Has<QueryContext<State>, "key" | "state" | "caller" | "signal" | "log" | "trace" | "now" | "random" | "get" | "timers" | "compute">,
  Takes<ReadFrom, "primary" | "any" | "linearizable" | 2 | 3 | 4 | 5 | 6 | 7>,
  Takes<ReaderCount, 2 | 3 | 4 | 5 | 6 | 7>,
  Takes<RefusalCode, "invalid_argument" | "not_found" | "already_exists" | "failed_precondition" | "unauthenticated" | "permission_denied">,
  Has<Register<number>, "set" | "value">,
  Has<RegisterView<number>, "value">,
  Has<Reply<number>, "value" | "degraded" | "copies" | "node" | "hops" | "token">,
  Has<SchemaIssue, "message" | "path">,
  Has<SetOf<string>, "add" | "delete" | "clear" | "has" | "values" | "size">,
  Has<SetView<string>, "has" | "values" | "size">,
  Takes<StatefulOption, "acks" | "strictAcks" | "whenSplit" | "version">,
  Has<StatelessContext, "signal" | "key" | "caller" | "log" | "trace" | "now" | "random" | "get" | "compute" | "sleep" | "fail">,
  Has<StatelessParts<{}, {}>, "deadlineMs" | "description" | "state" | "handlers" | "queries">,
  Has<StatelessQueryContext, "signal" | "key" | "caller" | "log" | "trace" | "now" | "random" | "get" | "compute">,
  Has<Text, "insert" | "delete" | "length" | "toString">,
  Has<TextKind, "kind">,
  Has<TextView, "length" | "toString">,
  Has<TimerView, "id" | "handler" | "at" | "every" | "input">,
  Has<Trace, "traceId" | "spanId" | "traceparent">,
  Has<ValueMap<number>, "set" | "delete" | "clear" | "get" | "has" | "keys" | "values" | "entries" | "size">,
  Takes<WhenSplit, "serve" | "refuse">,
  Has<FailedSend, "sender" | "id" | "target" | "operation" | "input" | "code" | "message" | "at">,
  Has<FailedSendFilter, "function" | "key" | "limit">,
  Has<FunctionStats, "name" | "keys" | "top" | "otherKeys" | "calls" | "failures" | "cpuMs" | "bytesIn" | "bytesOut" | "stateBytes">,
  Has<KeyStats, "key" | "calls" | "failures" | "cpuMs" | "bytesIn" | "bytesOut" | "stateBytes">,
  Takes<LogLevel, "debug" | "info" | "warn" | "error">,
  Has<Logger, "level" | "debug" | "info" | "warn" | "error" | "child">,
  Has<MemberState, "id" | "address" | "status" | "leaving" | "resting" | "linked">,
  Takes<MemberStatus, "alive" | "suspect" | "dead" | "left" | "gone">,
  Has<
    Node<Functions>,
    | "id"
    | "address"
    | "stopped"
    | "get"
    | "session"
    | "status"
    | "stats"
    | "events"
    | "forget"
    | "failedSends"
    | "redeliver"
    | "discardFailed"
    | "leave"
  >,
  Has<
    NodeCounters,
    | "served"
    | "retried"
    | "forwarded"
    | "takeovers"
    | "dedupeHits"
    | "outboxDelivered"
    | "outboxRedelivered"
    | "timersFired"
    | "timersFailed"
    | "aborted"
    | "degradedReplies"
    | "forksMerged"
  >,
  Has<Extract<NodeEvent, { type: "member.joined" }>, "type" | "at" | "node" | "boot" | "address">,
  Has<Extract<NodeEvent, { type: "member.suspected" }>, "type" | "at" | "node">,
  Has<Extract<NodeEvent, { type: "member.refuted" }>, "type" | "at" | "node" | "was">,
  Has<Extract<NodeEvent, { type: "member.dead" }>, "type" | "at" | "node">,
  Has<Extract<NodeEvent, { type: "member.leaving" }>, "type" | "at" | "node">,
  Has<Extract<NodeEvent, { type: "member.resting" }>, "type" | "at" | "node" | "restarts">,
  Has<Extract<NodeEvent, { type: "member.rested" }>, "type" | "at" | "node">,
  Has<Extract<NodeEvent, { type: "member.left" }>, "type" | "at" | "node">,
  Has<Extract<NodeEvent, { type: "member.forgotten" }>, "type" | "at" | "node" | "boot">,
  Has<Extract<NodeEvent, { type: "node.accused" }>, "type" | "at" | "accuser">,
  Has<Extract<NodeEvent, { type: "node.duplicate" }>, "type" | "at" | "node" | "address" | "message">,
  Has<Extract<NodeEvent, { type: "placement.changed" }>, "type" | "at" | "tableId" | "memberCount" | "movedCount">,
  Has<Extract<NodeEvent, { type: "primary.began" }>, "type" | "at" | "partition" | "term">,
  Has<Extract<NodeEvent, { type: "primary.ended" }>, "type" | "at" | "partition" | "term">,
  Has<Extract<NodeEvent, { type: "owners.changed" }>, "type" | "at" | "partition" | "owners" | "added" | "removed">,
  Has<Extract<NodeEvent, { type: "underReplicated.changed" }>, "type" | "at" | "partitionCount">,
  Has<Extract<NodeEvent, { type: "degraded.began" }>, "type" | "at" | "partition">,
  Has<Extract<NodeEvent, { type: "degraded.ended" }>, "type" | "at" | "partition">,
  Has<Extract<NodeEvent, { type: "fork.merged" }>, "type" | "at" | "partition" | "commitCount">,
  Has<Extract<NodeEvent, { type: "fork.refused" }>, "type" | "at" | "partition" | "node" | "entities">,
  Has<Extract<NodeEvent, { type: "diverged" }>, "type" | "at" | "partition" | "primary">,
  Has<
    Extract<NodeEvent, { type: "outbox.failed" }>,
    "type" | "at" | "sender" | "id" | "target" | "operation" | "code" | "message" | "call" | "traceId"
  >,
  Has<Extract<NodeEvent, { type: "timer.failed" }>, "type" | "at" | "entity" | "id" | "operation" | "code" | "message">,
  Has<Extract<NodeEvent, { type: "clock.skew" }>, "type" | "at" | "source" | "node" | "aheadMs">,
  Has<Extract<NodeEvent, { type: "events.dropped" }>, "type" | "at" | "count">,
  Has<
    NodeOptions,
    | "functions"
    | "cluster"
    | "nodeId"
    | "listen"
    | "advertise"
    | "join"
    | "minNodes"
    | "zone"
    | "weight"
    | "replicas"
    | "acks"
    | "exposeErrors"
    | "logger"
  >,
  Has<NodeStats, "since" | "functions">,
  Has<
    NodeStatus,
    | "node"
    | "boot"
    | "address"
    | "cluster"
    | "ready"
    | "leaving"
    | "members"
    | "primaries"
    | "copies"
    | "underReplicated"
    | "degraded"
    | "forkedCommits"
    | "outboxDepth"
    | "timers"
    | "entities"
    | "clients"
    | "watches"
    | "callsInFlight"
    | "counters"
  >,
  Has<Session<Functions>, "get" | "token">,
  Has<SessionOptions, "token">,
  Has<StatsOptions, "function" | "keys">,
  Has<Usage, "calls" | "failures" | "cpuMs" | "bytesIn" | "bytesOut" | "stateBytes">,
  Has<Client<Functions>, "get" | "token" | "close">,
  Has<ConnectOptions, "nodes" | "cluster" | "timeoutMs" | "direct" | "protection" | "session" | "token">,
  Has<Clock, "now" | "wallNow">,
  Has<ClockSubject, "platform" | "wait">,
  Has<CloseReason, "type" | "message">,
  Has<ConformanceCase, "name" | "run">,
  Has<Connection, "state" | "remoteAddress" | "bufferedBytes" | "send" | "close" | "terminate">,
  Has<ConnectionHandlers, "open" | "frame" | "close" | "drain">,
  Has<DialOptions, "timeoutMs" | "maxFrameBytes">,
  Has<Ids, "unique">,
  Has<LinkModel, "delayMs" | "bytesPerMs">,
  Has<ListenOptions, "host" | "port" | "maxFrameBytes" | "maxFirstFrameBytes">,
  Has<Listener, "address" | "close">,
  Has<LoopDelay, "takeP99">,
  Has<
    MemoryNetwork,
    | "transportFor"
    | "cut"
    | "cutOneWay"
    | "heal"
    | "healOneWay"
    | "healAll"
    | "isCut"
    | "setLink"
    | "setAllLinks"
    | "reset"
    | "crash"
    | "powerOff"
    | "connectionCount"
  >,
  Has<NodePlatform, "loopDelay" | "traceIds" | "clock" | "timers" | "random" | "ids" | "logger">,
  Has<Platform, "clock" | "timers" | "random" | "ids" | "logger">,
  Has<RunOptions, "untilAt" | "condition">,
  Takes<RunOutcome, "condition" | "time" | "idle">,
  Has<SimulatedNetwork, "paths" | "listen" | "transportFor" | "split" | "reset" | "heal">,
  Has<
    TestCluster<Functions>,
    | "client"
    | "nodes"
    | "time"
    | "network"
    | "connect"
    | "node"
    | "primaryOf"
    | "ownersOf"
    | "add"
    | "crash"
    | "restart"
    | "leave"
    | "pause"
    | "resume"
    | "split"
    | "heal"
    | "advance"
    | "settled"
    | "close"
  >,
  Has<TestClusterOptions<Functions>, "functions" | "nodes" | "seed" | "replicas" | "partitions">,
  Has<
    TestNode<Functions>,
    | "id"
    | "address"
    | "isRunning"
    | "get"
    | "session"
    | "status"
    | "stats"
    | "events"
    | "forget"
    | "failedSends"
    | "redeliver"
    | "discardFailed"
  >,
  Has<Timer, "cancel">,
  Has<Timers, "after" | "defer" | "afterPoll">,
  Has<TraceIds, "hex">,
  Has<Transport, "dial" | "listen">,
  Has<TransportSubject, "dialler" | "listener" | "wait" | "refusingAddress" | "silentAddress" | "refusedType" | "dispose">,
  Has<
    VirtualClock,
    | "random"
    | "seed"
    | "clock"
    | "timers"
    | "now"
    | "wallNow"
    | "eventCount"
    | "pendingCount"
    | "node"
    | "run"
    | "sleep"
    | "settled"
    | "standStill"
    | "advance"
  >,
  Has<
    VirtualNode,
    | "name"
    | "clock"
    | "timers"
    | "input"
    | "random"
    | "ids"
    | "logger"
    | "loopDelay"
    | "traceIds"
    | "state"
    | "pause"
    | "resume"
    | "stop"
    | "slow"
    | "jumpWallClock"
   
  >,
  Has<VirtualTimeOptions, "seed" | "startWallMs">,
];

/** Each option with a value that it took. */
export const options: [NodeOptions, ConnectOptions, CallOptions, FunctionOptions, TestClusterOptions<Functions>] = [
  {
    functions: { box },
    cluster: "shop",
    nodeId: "a",
    listen: { host: "127.0.0.1", port: 0 },
    advertise: "ws://127.0.0.1:7400",
    join: ["ws://127.0.0.1:7401"],
    minNodes: 2,
    zone: "west",
    weight: 0.5,
    replicas: 3,
    acks: "all",
    exposeErrors: true,
    logger: "silent",
  },
  {
    nodes: ["ws://127.0.0.1:7400"],
    cluster: "shop",
    timeoutMs: 1_000,
    direct: false,
    protection: false,
    session: true,
    token: "",
  },
  {
    timeoutMs: 1_000,
    acks: 2,
    whenSplit: "refuse",
    readFrom: "any",
    signal: AbortSignal.timeout(1),
    idempotencyKey: "1",
    ordered: true,
    reply: "full",
    traceparent: "",
  },
  { acks: 2, strictAcks: true, whenSplit: "serve", deadlineMs: 1_000, version: 1, description: "" },
  { functions: { box }, nodes: 5, seed: 1, replicas: 3, partitions: 32 },
];

/** What is there when a program runs. */
export const values: unknown[] = [
  ...[LatticeError, crdt, defineFunction, handler, pipe, startNode, ClientLatticeError, connect],
  ...[SimulatedNetwork, VirtualClock, clockConformance, createTestCluster, transportConformance],
];
