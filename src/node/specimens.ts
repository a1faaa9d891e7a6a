/**
 * Keeps a node's code compiled while the node is idle. When no instance of a class is left, the
 * collection that V8 makes in a pause drops its hidden type, and all optimized code that mentions
 * that type. The next calls then cost two to three times as much, for many seconds. One unused
 * instance of each class prevents that, and holds no data of any call. `npm run bench -- specimens`
 * measures the gain.
 */
import { ByteReader } from "../codec/byte-reader.ts";
import { createAskHandle } from "../definition/calling/ask-handle.ts";
import { createHandle } from "../definition/calling/handle.ts";
import { createSender } from "../definition/calling/sender.ts";
import type { Trace } from "../definition/contexts.ts";
import { BatchRun as QueryRun, KeyQuery } from "../features/search/pages/batch.ts";
import { Attempt } from "../features/transactions/attempt.ts";
import { Branch } from "../features/transactions/branch.ts";
import { Decision } from "../commitment/decisions.ts";
import { Line as ChangeLine, Place as ChangePlace, Share } from "../commitment/line.ts";
import { Round } from "../commitment/round.ts";
import { Arrival } from "../commitment/step-queue.ts";
import { PlaceOwner } from "../features/transactions/places.ts";
import { Preparation } from "../features/transactions/preparation.ts";
import { RootCommit } from "../features/transactions/root-commit.ts";
import { LockedKey, Step } from "../features/transactions/locked-key.ts";
import { OpenWork } from "../runtime/context/open-work.ts";
import { OpenChange } from "../features/transactions/open-changes.ts";
import { Participant } from "../features/transactions/participant.ts";
import { RootKeys } from "../features/transactions/root-keys.ts";
import { PartCall, TurnCalls } from "../features/transactions/turn-calls.ts";
import { LeanMap } from "../model/lean-map.ts";
import { ReadNote } from "../wire/notes.ts";
import { Slot } from "../replication/keys/slot.ts";
import { ForwardedCall } from "../runtime/calls/call-server.ts";
import { NodeCall } from "../runtime/calls/node-call.ts";
import { ServedCall } from "../runtime/calls/served-call.ts";
import { SharedRun, SharingRequest } from "../runtime/calls/shared-runs.ts";
import { WaitingCall } from "../runtime/calls/waiting-calls.ts";
import { MadeAsk } from "../runtime/context/ask.ts";
import { TurnPromise } from "../runtime/context/turn-promise.ts";
import { BatchRun } from "../runtime/outbox/batch-run.ts";
import { Confirmations } from "../runtime/outbox/confirmations.ts";
import { Answered, EndedSend } from "../runtime/outbox/sender.ts";
import { Delivery as SendDelivery } from "../runtime/outbox/delivery.ts";
import { Lane } from "../runtime/outbox/lane.ts";
import { LoggedSend, SendNote } from "../runtime/outbox/logged-sends.ts";
import { LedSender } from "../runtime/outbox/outbox-delivery.ts";
import { SendQueue } from "../runtime/partitions/send-queue.ts";
import { Link } from "../runtime/scheduler/linked-list.ts";
import { Entry, KeyWork } from "../runtime/scheduler/work-queue.ts";
import { Place as BacklogPlace, CallerLine } from "../runtime/turns/backlog.ts";
import { EntityAddress } from "../runtime/turns/entity-address.ts";
import { EntityQueue, Line } from "../runtime/turns/entity-queue.ts";
import { RootLine } from "../features/transactions/root-lines.ts";
import { Turn, TurnExtras } from "../runtime/turns/turn.ts";
import { StateCommit } from "../state/commit.ts";
import { CausalVector } from "../state/crdt/causal-vector.ts";
import { CellEntry } from "../state/crdt/cell-entry.ts";
import { Contents } from "../state/crdt/contents.ts";
import { CounterRun } from "../state/crdt/counter-run.ts";
import { DictNode } from "../state/crdt/dict-node.ts";
import { LayeredMap } from "../state/crdt/layered-map.ts";
import { Draft } from "../state/draft.ts";
import {
  CellDraft,
  RegisterHandle,
  FlagHandle,
  ExtremeHandle,
} from "../state/drafts/cell-draft.ts";
import { Copies, Copy, Reading, Uses } from "../state/drafts/copies.ts";
import { CounterDraft, CounterHandle } from "../state/drafts/counter-draft.ts";
import { Place } from "../state/drafts/draft-node.ts";
import { ElementsDraft, SetHandle, ValueMapHandle } from "../state/drafts/elements-draft.ts";
import { EnvelopeDraft } from "../state/drafts/envelope-draft.ts";
import { ExpiryDraft } from "../state/drafts/expiry-draft.ts";
import { MapDraft, MapHandle } from "../state/drafts/map-draft.ts";
import { OperationList } from "../state/operation-list.ts";
import { RecordHandle } from "../state/drafts/record-handle.ts";
import { Scope } from "../state/drafts/scope.ts";
import { FieldDrafts, State } from "../state/drafts/state-shape.ts";
import { TableDraft, TableHandle } from "../state/drafts/table-draft.ts";
import { EncodedWrite } from "../state/encoding/encoded-write.ts";
import { LazyCell } from "../state/encoding/lazy-cell.ts";
import { LazyChildren } from "../state/encoding/node-bytes.ts";
import { Entity } from "../state/entity.ts";
import { CallerRecords } from "../state/envelope/caller-records.ts";
import { Outbox } from "../state/envelope/outbox.ts";
import { Reach } from "../features/transactions/reach.ts";
import { OpenCalls } from "../runtime/turns/open-calls.ts";

/** The classes that calls use, and of which an idle node may have no instance. */
const transient = [
  ByteReader,
  QueryRun,
  KeyQuery,
  Attempt,
  Branch,
  Decision,
  ChangeLine,
  ChangePlace,
  PlaceOwner,
  Round,
  Share,
  Arrival,
  Preparation,
  RootCommit,
  LockedKey,
  Step,
  Participant,
  RootKeys,
  TurnCalls,
  OpenWork,
  OpenChange,
  TurnPromise,
  MadeAsk,
  Slot,
  ForwardedCall,
  NodeCall,
  ServedCall,
  SharedRun,
  SharingRequest,
  WaitingCall,
  BatchRun,
  SendDelivery,
  Answered,
  EndedSend,
  Confirmations,
  Lane,
  LedSender,
  LoggedSend,
  SendNote,
  SendQueue,
  Link,
  Entry,
  KeyWork,
  BacklogPlace,
  CallerLine,
  EntityAddress,
  EntityQueue,
  Line,
  RootLine,
  OpenCalls,
  PartCall,
  Reach,
  Turn,
  TurnExtras,
  StateCommit,
  CausalVector,
  CellEntry,
  Contents,
  CounterRun,
  DictNode,
  LayeredMap,
  LeanMap,
  ReadNote,
  Draft,
  CellDraft,
  RegisterHandle,
  FlagHandle,
  ExtremeHandle,
  Copy,
  Copies,
  Reading,
  Uses,
  CounterDraft,
  CounterHandle,
  Place,
  ElementsDraft,
  SetHandle,
  ValueMapHandle,
  RecordHandle,
  EnvelopeDraft,
  ExpiryDraft,
  MapDraft,
  MapHandle,
  OperationList,
  Scope,
  FieldDrafts,
  State,
  TableDraft,
  TableHandle,
  EncodedWrite,
  LazyCell,
  LazyChildren,
  Entity,
  CallerRecords,
  Outbox,
];

const specimens: unknown[] = [];

export function keepSpecimens(): void {
  if (specimens.length > 0) return;
  for (const type of transient)
    specimens.push(Reflect.construct(type, new Array<unknown>(type.length).fill(blank)));
  for (const create of [createAskHandle, createHandle, createSender])
    specimens.push(create(blank as never));
  // Freezing gives a trace another hidden type than its literal has.
  specimens.push(Object.freeze({ traceId: "", spanId: "", traceparent: "" } satisfies Trace));
}

/** Stands for any argument of a constructor. It counts as 0, and its properties and results are itself. */
const blank: unknown = new Proxy(() => blank, {
  get: (_target, name) => {
    if (name === Symbol.toPrimitive) return () => 0;
    return name === "length" ? 0 : blank;
  },
  set: () => true,
});
