/**
 * `latticework/connectors`: messages in from brokers, and out to brokers and webhooks.
 *
 * @module
 */
// This lets a user's compiler name the types that come from another entry point.
export type {} from "./main.ts";

export { jetStream, type JetStreamOptions } from "../connectors/brokers/jet-stream.ts";
export type { JetStreamMessage } from "../connectors/brokers/jet-stream-message.ts";
export type { NameByKey } from "../connectors/brokers/options.ts";
export { redisStream } from "../connectors/brokers/redis-stream.ts";
export type { RedisMessage, RedisStreamOptions } from "../connectors/brokers/redis-stream.ts";
export { webhook, type WebhookOptions } from "../connectors/brokers/webhook.ts";
export { sinkChecks, sourceChecks } from "../connectors/conformance.ts";
export type { Checks, SinkFixture, SourceFixture } from "../connectors/conformance.ts";
export { defineSink } from "../connectors/sink.ts";
export type { SinkDefinition, SinkParts, SinkStatus, Unpublishable } from "../connectors/sink.ts";
export { defineSource } from "../connectors/source.ts";
export type {
  Routed,
  SourceDefinition,
  SourceParts,
  SourceStatus,
  Unreadable,
} from "../connectors/source.ts";
export type {
  Batch,
  BatchEntry,
  Loss,
  OutgoingMessage,
  PartitionRequest,
  ReadRequest,
  Rejection,
  SinkAdapter,
  SourceAdapter,
} from "../connectors/adapter.ts";
