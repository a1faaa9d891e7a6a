/** The limits that `docs/limits.md` states, in its words and order, with the values of the code. */
import { maxWatches } from "../../src/client/watches.ts";
import { idempotencyKeyLengthMax } from "../../src/definition/calling/call-options.ts";
import { operationsMax } from "../../src/definition/define-function.ts";
import { acksMax } from "../../src/definition/checks/shared-rules.ts";
import { fieldsMax, kindDepthMax } from "../../src/definition/checks/shape.ts";
import { functionsMax } from "../../src/definition/function-set.ts";
import { timerDelayMsMax, timerIdLengthMax } from "../../src/definition/timers.ts";
import { meteredKeysMax, topKeysMax } from "../../src/runtime/metering/metering.ts";
import { dayBytesMax } from "../../src/features/memory/idempotency-keys.ts";
import { idempotencyKeyMs } from "../../src/state/envelope/day-records.ts";
import { idleMsMax } from "../../src/features/tasks/run.ts";
import { idleRunsMax } from "../../src/features/tasks/runs.ts";
import { firingsMax } from "../../src/features/timers/timer-delivery.ts";
import { capacityInWindows, shares } from "../../src/runtime/scheduler/work-queue.ts";
import { heapBytesPerOpenCall } from "../../src/runtime/context/ask.ts";
import { afterCommitMax } from "../../src/runtime/turns/turn.ts";
import { wordLimits } from "../../src/features/search/query/words.ts";
import { broadcastBytesMax, broadcastsPerRunMax } from "../../src/features/broadcast/context.ts";
import { indexElementsMax, indexArrayTextMax } from "../../src/features/search/indexed-values.ts";
import { claimsMax } from "../../src/features/unique/claims.ts";
import { taskRecordsBytesMax } from "../../src/features/tasks/stored-task.ts";
import { limits } from "../../src/model/limits.ts";
import { maxValueDepth } from "../../src/model/value.ts";
import { computeQueueMax } from "../../src/platform/compute.ts";
import { fullShare } from "../../src/runtime/partitions/memory-pressure-monitor.ts";
import { maxTableMembers } from "../../src/routing/routing-table.ts";
import { enrolmentsMax } from "../../src/features/events/operations.ts";
import { slowClientResyncBytes } from "../../src/runtime/clients/client-sessions.ts";
import { documentBytesMax } from "../../src/state/documents/document-section.ts";
import { parkedBytesMax } from "../../src/state/envelope/parked-sends.ts";
import { eventCallsMax } from "../../src/state/envelope/feed.ts";
import { queuedRunsMax } from "../../src/features/events/queues.ts";
import { outboxBytesMax, sendsMax } from "../../src/state/envelope/outbox.ts";
import { scalarBytesMax } from "../../src/state/drafts/scope.ts";
import { tableLimits } from "../../src/state/drafts/table-budget.ts";
import { rowKeyBytesMax, rowKeyItemsMax } from "../../src/state/tables/row-key.ts";
import { rangeRowsMax } from "../../src/state/tables/row-range.ts";
import { leasesMax, timerInputBytesMax, timersMax } from "../../src/state/envelope/timers.ts";
import { editorLimits } from "../../src/model/documents.ts";
import { forksShare, memoryShares, sharesWithinKeys } from "../../src/model/memory-shares.ts";
import { historyBytesMax } from "../../src/state/documents/document-draft.ts";
import { maxHeaderBytes } from "../../src/transport/limits.ts";

const kibi = 1024;

export const statedLimits: Readonly<Record<string, string>> = {
  "length of the name of a function, handler or query": `${count(limits.nameLengthMax)} characters`,
  "state fields": count(fieldsMax),
  "nesting depth of maps": count(kindDepthMax),
  "handlers (the same limit applies to queries)": count(operationsMax),
  "`acks` as a number": count(acksMax),
  "call deadline": seconds(limits.deadlineMsMax),
  "functions per node": count(functionsMax),
  key: bytes(limits.keyBytesMax),
  "nesting depth of a value": count(maxValueDepth),
  "elements in a value": count(limits.valueNodesMax),
  "encoded input or result": bytes(limits.clientPayloadBytesMax),
  "total size of the encoded inputs of one client's watches": bytes(limits.watchInputsBytesMax),
  "idempotency key": `${count(idempotencyKeyLengthMax)} characters`,
  "lifetime of an idempotency key after the call ends": seconds(idempotencyKeyMs),
  "idempotency keys that one key remembers for that long": bytes(dayBytesMax),
  "nested `ctx.get` calls, or stages of a chain": count(limits.callDepthMax),
  "keys that a transaction calls (all within its `deadlineMs`)": count(limits.calledKeysMax),
  "calls that one run has under way": `1 per ${bytes(heapBytesPerOpenCall)} of heap`,
  "keys in `ctx.transact`, including the handler's own key": count(limits.transactionKeysMax),
  "encoded changes of a transaction": bytes(limits.transactionBytesMax),
  "session token": bytes(limits.tokenLengthMax),
  "timer id": `${count(timerIdLengthMax)} characters`,
  "time until a timer fires or a key expires": `${count(timerDelayMsMax / 86_400_000)} days`,
  "encoded state, excluding tables, texts, lists and documents": bytes(scalarBytesMax),
  "texts, lists and documents": bytes(documentBytesMax),
  "queued calls": count(limits.entityQueueMax),
  "undelivered sends in the outbox": count(sendsMax),
  "total size of undelivered sends": bytes(outboxBytesMax),
  "unique values": count(claimsMax),
  "pending timers": count(timersMax),
  "total size of timer inputs": bytes(timerInputBytesMax),
  "unfinished [tasks](tasks.md)": count(limits.tasksMax),
  "total size of the inputs and records of unfinished tasks": bytes(taskRecordsBytesMax),
  "failed tasks": count(limits.failedTasksMax),
  "total size of failed tasks": bytes(limits.failedTasksBytesMax),
  "failed calls to one function (512 bytes each, plus data)": bytes(parkedBytesMax),
  "`afterCommit` callbacks per handler run": count(afterCommitMax),
  "total size of a key's [tables](tables.md)": bytes(tableLimits.storedBytesMax),
  "rows written by one handler run": bytes(tableLimits.writtenBytesMax),
  "rows written by a call that runs `migrate`": bytes(tableLimits.migratedBytesMax),
  "rows written and row keys deleted by one handler run": bytes(tableLimits.changedBytesMax),
  "row key (a number counts as 8 bytes)": bytes(rowKeyBytesMax),
  "items in a row key": count(rowKeyItemsMax),
  "`limit` of a `range`": count(rangeRowsMax),
  "rows returned by one `range`": bytes(tableLimits.rangeBytesMax),
  "indexed values per function": count(limits.indexValuesMax),
  "length of an indexed string": `${count(limits.indexTextLengthMax)} characters`,
  "elements of an indexed array": count(indexElementsMax),
  "total length of the strings in an indexed array, or in `words`": `${count(indexArrayTextMax)} characters`,
  "words in an indexed text": count(wordLimits.indexWordsMax),
  "words or `all` values in a condition": count(wordLimits.searchTermsMax),
  "text of a `words` condition": `${count(wordLimits.searchTextLengthMax)} characters`,
  "items in a page": count(limits.pageItemsMax),
  "groups in a total": count(limits.groupsMax),
  "reads that a watched query follows, per node": count(limits.watchedReadsMax),
  "matches in a watched search": count(limits.watchedMatchesMax),
  "encoded data of an event": bytes(limits.eventBytesMax),
  "events emitted by one handler run (128 bytes each, plus data)": bytes(limits.emittedBytesMax),
  "events retained per key (128 bytes each, plus data)": bytes(limits.feedBytesMax),
  "events that wait for the declared recipients of one function": bytes(limits.feedBytesMax),
  "event deliveries in flight from one key": count(eventCallsMax),
  "total size of the event deliveries in flight from one key": bytes(outboxBytesMax / 2),
  "event deliveries queued for the slow keys of a following function": `up to ${count(queuedRunsMax)}`,
  "`eventsKept`": count(limits.eventsKeptMax),
  "encoded data of a broadcast": bytes(broadcastBytesMax),
  "broadcasts per handler run": count(broadcastsPerRunMax),
  "unread broadcasts (256 bytes each, plus data)": bytes(limits.broadcastBacklogBytes),
  "unsent data on a listener's connection": bytes(slowClientResyncBytes),
  "keys starting to follow one key at the same time": count(enrolmentsMax),
  "pending `whileConnected` handlers per key": count(leasesMax),
  "size of one update": bytes(editorLimits.updateBytesMax),
  "size of one update from a `y-websocket` client after its initial sync": bytes(
    editorLimits.liveUpdateBytesMax,
  ),
  "Yjs client ids in one update": count(editorLimits.newIdsMax),
  "Yjs client ids that have written to a document": count(editorLimits.idsMax),
  "size of a document, including its history": bytes(historyBytesMax),
  "size of a state vector": bytes(editorLimits.vectorBytesMax),
  "awareness state of one editor": bytes(editorLimits.awarenessBytesMax),
  "nesting depth of an awareness state": count(maxValueDepth),
  "editors with an awareness state, per document": count(editorLimits.awareEditorsMax),
  "data that a node holds for its editors": bytes(editorLimits.heldBytesMax),
  connections: count(limits.connectionsMax),
  "waiting tasks kept in memory": `${count(idleRunsMax)}, for ${idleMsMax / 60_000} min`,
  "connections that have not sent their hello (the first frame)": count(
    limits.greetingConnectionsMax,
  ),
  "time to send the hello": seconds(limits.helloDeadlineMs),
  "size of the hello, including any token": bytes(limits.helloFrameBytesMax),
  "HTTP request headers": bytes(maxHeaderBytes),
  "body of a request to a webhook": bytes(limits.clientPayloadBytesMax),
  "bodies of all unanswered requests to webhooks": bytes(limits.webhookBodiesBytesMax),
  "calls in flight, per connection": count(limits.callsPerConnectionMax),
  "calls in flight, in total": count(limits.callsPerNodeMax),
  "calls waiting in the [backlog](overload.md)": `${count(memoryShares.backlog * 100)} % of its heap`,
  "results kept for retries": `${count(sharesWithinKeys.retries * 100)} % of its heap`,
  "memory usage up to which new keys can be created": `${count(fullShare * 100)} %`,
  "changes made without a majority (1 KiB each, plus their size)": `${forksShare * 100} % of its heap`,
  watches: count(limits.watchesPerNodeMax),
  "watches, per client": count(maxWatches),
  "data buffered for a connection that is not reading": bytes(limits.unreadBytesMax),
  "computations waiting for a thread": count(computeQueueMax),
  "readers of the node's events": count(limits.eventReadersMax),
  "events buffered per reader": count(limits.eventBacklogMax),
  "members in a client's routing table": count(maxTableMembers),
  "keys that `stats()` tracks individually": count(meteredKeysMax),
  "keys that `stats()` lists per function": count(topKeysMax),
  "background calls that began recently": count(firingsMax),
  "background calls to one key": count(firingsMax),
  "background calls to the stuck keys of one function": count(
    firingsMax * capacityInWindows * shares.stuck,
  ),
  "background calls to one function": count(firingsMax * capacityInWindows * shares.healthy),
  "background calls to all functions": count(firingsMax * capacityInWindows),
  "size of a [deployed](deploy.md) bundle": bytes(limits.bundleBytesMax),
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
