/** The limits that `docs/limits.md` states, in its words and order, with the values of the code. */
import { maxWatches } from "../../src/client/watches.ts";
import { idempotencyKeyLengthMax } from "../../src/definition/call-options.ts";
import { operationsMax } from "../../src/definition/define-function.ts";
import { acksMax } from "../../src/definition/function-options.ts";
import { fieldsMax, kindDepthMax } from "../../src/definition/shape.ts";
import { timerDelayMsMax, timerIdLengthMax } from "../../src/definition/timers.ts";
import { meteredKeysMax, topKeysMax } from "../../src/functions/metering.ts";
import { functionsMax } from "../../src/functions/registry.ts";
import { idempotencyKeyMs } from "../../src/functions/retention.ts";
import { firingsMax } from "../../src/functions/timer-delivery.ts";
import { afterCommitMax } from "../../src/functions/turn.ts";
import { limits } from "../../src/model/limits.ts";
import { maxValueDepth } from "../../src/model/value.ts";
import { computeQueueMax } from "../../src/node/compute/thread-pool.ts";
import { fullShare } from "../../src/node/memory/memory-watch.ts";
import { limits as partitionLimits } from "../../src/replication/timing.ts";
import { maxTableMembers } from "../../src/routing/routing-table.ts";
import { documentBytesMax } from "../../src/state/document-section.ts";
import { failedSendsMax } from "../../src/state/failed-sends.ts";
import { outboxBytesMax, sendsMax } from "../../src/state/outbox.ts";
import { scalarBytesMax } from "../../src/state/scope.ts";
import { leasesMax, timerInputBytesMax, timersMax } from "../../src/state/timers.ts";
import { editorLimits } from "../../src/model/documents.ts";
import { historyBytesMax } from "../../src/state/document-draft.ts";
import { maxHeaderBytes } from "../../src/transport/limits.ts";

const kibi = 1024;

export const statedLimits: Readonly<Record<string, string>> = {
  "length of a name": `${count(limits.nameLengthMax)} characters`,
  "fields of the state": count(fieldsMax),
  "maps inside maps": count(kindDepthMax),
  "handlers, and queries": count(operationsMax),
  "`acks` as a number": count(acksMax),
  "deadline of a call": seconds(limits.deadlineMsMax),
  "functions of a node": count(functionsMax),
  key: bytes(limits.keyBytesMax),
  "depth of a value": count(maxValueDepth),
  "parts of a value": count(limits.valueNodesMax),
  "encoded input, or result": bytes(limits.clientPayloadBytesMax),
  "encoded input of a watched query": bytes(limits.watchInputBytesMax),
  "idempotency key": `${count(idempotencyKeyLengthMax)} characters`,
  "how long it holds after the end of a call": seconds(idempotencyKeyMs),
  "calls nested by `ctx.get`, and stages of a chain": count(limits.callDepthMax),
  "token of a session": bytes(limits.tokenLengthMax),
  "partitions that one answer adds to a session": count(limits.seenMarksMax),
  "id of a timer": `${count(timerIdLengthMax)} characters`,
  "time until a timer is due, or a key expires": `${count(timerDelayMsMax / 86_400_000)} days`,
  "its fields but the following, encoded": bytes(scalarBytesMax),
  "its texts, lists and documents": bytes(documentBytesMax),
  "calls waiting for their turn": count(limits.entityQueueMax),
  "calls sent and not yet delivered": count(sendsMax),
  "their bytes": bytes(outboxBytesMax),
  "timers waiting": count(timersMax),
  "bytes of their inputs": bytes(timerInputBytesMax),
  "refusals of sent calls that are kept": count(failedSendsMax),
  "`afterCommit` of one turn": count(afterCommitMax),
  "values in an index": count(limits.indexValuesMax),
  "a text among them": `${count(limits.indexTextLengthMax)} characters`,
  "groups of a total": count(limits.groupsMax),
  "matches of a watched search": count(limits.watchedMatchesMax),
  "data of an event, encoded": bytes(limits.eventBytesMax),
  "events of one run, 128 bytes each and their data": bytes(limits.emittedBytesMax),
  "events that a key keeps, counted so": bytes(limits.feedBytesMax),
  "`eventsKept`": count(limits.eventsKeptMax),
  "keys that begin to follow one key at once": count(limits.enrolmentsMax),
  "`whileConnected` waiting on one key": count(leasesMax),
  "one update": bytes(editorLimits.updateBytesMax),
  "the same of `y-websocket`, once it is in sync": bytes(editorLimits.liveUpdateBytesMax),
  "Yjs client ids in one update": count(editorLimits.newIdsMax),
  "Yjs client ids that have written in a document": count(editorLimits.idsMax),
  "a document with its history": bytes(historyBytesMax),
  "a state vector": bytes(editorLimits.vectorBytesMax),
  "awareness state of one editor": bytes(editorLimits.awarenessBytesMax),
  "levels of nesting in it": count(maxValueDepth),
  "editors of a document with an awareness state": count(editorLimits.awareEditorsMax),
  "what a node holds for its editors": bytes(editorLimits.heldBytesMax),
  connections: count(limits.connectionsMax),
  "connections that have not said hello": count(limits.greetingConnectionsMax),
  "time for a hello": seconds(limits.helloDeadlineMs),
  "the hello, the first frame": bytes(limits.helloFrameBytesMax),
  "headers of an HTTP request": bytes(maxHeaderBytes),
  "calls in flight, per connection": count(limits.callsPerConnectionMax),
  "calls in flight": count(limits.callsPerNodeMax),
  "results kept for retries": `${count(limits.retryHeapShare * 100)} % of its heap`,
  "memory in use when a new key begins": `${count(fullShare * 100)} %`,
  "changes of a partition without a majority": count(partitionLimits.forkCommits),
  "bytes of such changes": bytes(partitionLimits.forkBytes),
  "timers firing at once": count(firingsMax),
  "watches, per client": count(maxWatches),
  "bytes waiting for a reader that takes none": bytes(limits.unreadBytesMax),
  "computations waiting for a thread": count(computeQueueMax),
  "readers of its events": count(limits.eventReadersMax),
  "events waiting for one of them": count(limits.eventBacklogMax),
  "members in the table of a client": count(maxTableMembers),
  "keys told apart by `stats()`": count(meteredKeysMax),
  "keys that `stats()` lists per function": count(topKeysMax),
};

function count(value: number): string {
  return value.toLocaleString("en-US");
}

function bytes(value: number): string {
  if (value >= kibi * kibi) return `${count(value / kibi / kibi)} MiB`;
  return value >= kibi ? `${count(value / kibi)} KiB` : `${count(value)} bytes`;
}

function seconds(valueMs: number): string {
  return `${count(valueMs / 1000)} s`;
}
