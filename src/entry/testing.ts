/**
 * `latticework/testing`: a whole cluster in one process on virtual time, to test functions; the
 * simulated clock and network that it is made of; and the suites that all clocks and transports
 * pass.
 *
 * @module
 */
// These let a user's compiler name the types that come from other entry points.
export type {} from "./client.ts";
export type {} from "./node.ts";

export { createTestCluster } from "../testing/test-cluster.ts";
export type {
  RestartOptions,
  TestCluster,
  TestClusterOptions,
  TestNode,
} from "../testing/test-cluster.ts";
export type { TestResponse } from "../testing/test-gateway.ts";
export type { StepReplacement } from "../testing/test-tasks.ts";
export { SimulatedNetwork } from "../testing/simulated-network.ts";
export { VirtualTime as VirtualClock } from "../platform/virtual/virtual-time.ts";
export { clockConformance } from "../testing/conformance/clock.ts";
export { transportConformance } from "../testing/conformance/transport.ts";
export type { ClockSubject } from "../testing/conformance/clock.ts";
export type { ConformanceCase } from "../testing/conformance/conformance-case.ts";
export type { TransportSubject } from "../testing/conformance/transport-subject.ts";
export type { Client } from "../client/client.ts";
export type { ClientEvent, ClientStatus } from "../client/presence.ts";
export type { FailedSend, FailedSendFilter } from "../features/failed-sends/failed-send.ts";
export type { NodeEvent } from "../runtime/diagnostics/node-event.ts";
export type { NodeStats, StatsOptions } from "../node/stats.ts";
export type { NodeStatus } from "../node/status.ts";
export type { FrameTap } from "../testing/simulated-network.ts";
export type {
  RunOptions,
  RunOutcome,
  VirtualTimeOptions,
} from "../platform/virtual/virtual-time.ts";
export type { VirtualMemory } from "../platform/virtual/virtual-memory.ts";
export type { VirtualNode } from "../platform/virtual/virtual-node.ts";
export type {
  Clock,
  Ids,
  LoopDelay,
  MemoryGauge,
  NodePlatform,
  Platform,
  Span,
  SpanStart,
  Timer,
  Timers,
  TraceIds,
  Tracer,
} from "../platform/platform.ts";
export type { Random } from "../model/random.ts";
export type { MemoryNetwork } from "../transport/memory-network.ts";
export type { LinkModel } from "../transport/memory-pipe.ts";
export type {
  Accept,
  CloseReason,
  Connection,
  ConnectionHandlers,
  DialOptions,
  Listener,
  ListenOptions,
  Transport,
} from "../transport/transport.ts";
