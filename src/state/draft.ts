/**
 * One turn's changes of one entity. The handler works on `live` and sees its own changes; the
 * entity stays unchanged. If the turn succeeds, `finish` makes one commit of everything, including
 * sent calls and the recorded result; if it fails, the draft is dropped without effect. `revoke`
 * disables all handles that the handler may have kept.
 */
import { crdt, type Live, type Plain, type Shape, type View } from "../definition/kinds.ts";
import { editorLimits } from "../model/documents.ts";
import type { WriterId } from "../model/ids.ts";
import type { HybridTime } from "../model/time.ts";
import type { Value } from "../model/value.ts";
import { isTermWriter } from "../model/writer.ts";
import { versionIn, versionStamp, type Code } from "./envelope/code-version.ts";
import { StateCommit } from "./commit.ts";
import type { UnsavedChange } from "./drafts/copies.ts";
import type { DocumentChange } from "./drafts/document-draft.ts";
import type { Step } from "./documents/step.ts";
import { appendPlain } from "./documents/values.ts";
import { Place } from "./drafts/draft-node.ts";
import { ElementsDraft } from "./drafts/elements-draft.ts";
import type { Entity } from "./entity.ts";
import { LatticeError } from "../model/error.ts";
import { EnvelopeDraft } from "./drafts/envelope-draft.ts";
import { expiryTimerId, expiryValue } from "./envelope/expiry.ts";
import { Feed, type StoredEvent } from "./envelope/feed.ts";
import {
  authorsField,
  documentField,
  expiryField,
  followedField,
  taskRecordsField,
  reservedField,
  versionField,
} from "./crdt/field-tag.ts";
import { TaskRecords, taskRecordsBytes } from "./envelope/task-records.ts";
import type { EndedCall } from "./envelope/call-record.ts";
import type { EndOperation, Path } from "./operation.ts";
import { OperationList } from "./drafts/operation-list.ts";
import { historyBytesDefault, type HistoryRule } from "./documents/fresh-document.ts";
import { documentIdOf, documentOf } from "./documents/refit.ts";
import { removalAt } from "./drafts/removal-draft.ts";
import { retireAtDefault, retirementBy } from "./crdt/retirement.ts";
import { scalarBytesMax, Scope, tooLarge } from "./drafts/scope.ts";
import { seenInCell } from "./crdt/cell-entry.ts";
import { requestOf, type SendId, type SendRequest } from "./envelope/send.ts";
import { asCell, type StateNode } from "./crdt/dict-node.ts";
import { openDocument } from "./drafts/shared-draft.ts";
import { FieldDrafts, stateShape, type StateShape } from "./drafts/state-shape.ts";
import { isSameTimer, type EntityTimer } from "./envelope/timers.ts";
import { TimersDraft } from "./drafts/timers-draft.ts";
import { loadedYjs } from "./yjs.ts";
import {
  adoptionOf,
  collectFields,
  sharedIn,
  type Adoption,
  type WholeEnvelope,
  type WholeState,
} from "./whole-state.ts";

export interface DraftOptions<S extends Shape> {
  /** The newest state of the entity. */
  readonly entity: Entity;
  readonly shape: S;
  /** Numbers the commit. */
  readonly writer: WriterId;
  /**
   * The highest number of `writer` that may have been used on a reaped entity of the same name.
   * @default 0
   */
  readonly usedUp?: number;
  /** Stamp of the turn: later than everything this writer has seen. */
  readonly hybridTime: HybridTime;
  /**
   * The entity has expired: the turn sees nothing of it, and its first change removes what was there.
   * @default false
   */
  readonly hasExpired?: boolean;
  /** @default none: what the system does by itself leaves the version as it is */
  readonly code?: Code | undefined;
}

/** Maintenance that commits do in addition, so that long-lived entities stay small. */
export interface Upkeep extends HistoryRule {
  /** Number of ended terms at which they are retired. */
  readonly retireAt: number;
}

export const upkeepDefault: Upkeep = {
  retireAt: retireAtDefault,
  historyBytes: historyBytesDefault,
};

const expiryPath = [expiryField];
const documentPath = [documentField];
const versionPath = [versionField];
/** Shared, because only one draft is finished at a time, and no user code runs meanwhile. */
const gathered = new OperationList();

export class Draft<S extends Shape = Shape> {
  /** See `HistoryRule`. */
  hasEditors = false;
  readonly #scope: Scope;
  #hybridTime: HybridTime;
  readonly #incarnation: number;
  readonly #usedUp: number;
  readonly #shape: StateShape;
  readonly #code: Code | undefined;
  /** What to note of the version, once the state has been brought up to it. */
  #broughtUpTo: Value | undefined;
  #fields: FieldDrafts | undefined;
  #live: Live<S> | undefined;
  #view: View<S> | undefined;
  #envelope: EnvelopeDraft | undefined;
  #record: EndedCall | undefined;
  /** What the turn writes about the expiry (`envelope/expiry.ts`). */
  #expiry: number | undefined;
  /** See `keepUntil`; 0: no longer than before. */
  #keptUntil = 0;
  #timers: TimersDraft | undefined;
  #taskRecords: TaskRecords | undefined;
  #followed: ElementsDraft | undefined;
  #authors: ElementsDraft | undefined;
  #whole: WholeState | undefined;

  constructor(options: DraftOptions<S>) {
    this.#scope = new Scope(options.entity, options.writer, options.hasExpired ?? false);
    this.#hybridTime = options.hybridTime;
    this.#incarnation = options.entity.incarnation;
    this.#usedUp = options.usedUp ?? 0;
    this.#shape = stateShape(options.shape);
    this.#code = options.code;
  }

  /** Whether this turn has written to the state, deleted it, sent a call or emitted an event. */
  get hasChanges(): boolean {
    return this.#scope.isWritten || this.#scope.isDeleted || this.#envelope?.hasOutput === true;
  }

  /** Without the changes of this turn. */
  get entity(): Entity {
    return this.#scope.entity;
  }

  get writer(): WriterId {
    return this.#scope.writer;
  }

  /** The turn runs without a majority. */
  get isFork(): boolean {
    return !isTermWriter(this.#scope.writer);
  }

  /** The stamp of its commit. */
  get hybridTime(): HybridTime {
    return this.#hybridTime;
  }

  /** `ctx.state` of handlers. */
  get live(): Live<S> {
    this.#live ??= this.#shape.stateOf(this.#open(), true) as Live<S>;
    return this.#live;
  }

  /** The same, for reading only: writing throws `invalid_argument`. */
  get view(): View<S> {
    this.#view ??= this.#shape.stateOf(this.#open(), false) as unknown as View<S>;
    return this.#view;
  }

  /** As `plainOf`, with this turn's changes. */
  plain(): Plain<S> {
    return this.#open().plain() as unknown as Plain<S>;
  }

  /** The same of the fields that this turn has used so far. */
  plainOfUsed(): ReadonlyMap<string, Value | undefined> {
    const plain = new Map<string, Value | undefined>();
    for (const [{ name }, node] of this.#open().used()) plain.set(name, node.plain());
    return plain;
  }

  /** What the handler has changed in values that it read, without writing them back. */
  get unsaved(): readonly UnsavedChange[] | undefined {
    return this.#scope.copies?.unsaved();
  }

  /**
   * The version that the state has to be brought up from before this turn's code can work on it;
   * `undefined`: it is not older, or there is none yet.
   */
  get outdatedSince(): number | undefined {
    const { isBlank, entity } = this.#scope;
    if (this.#code?.migrates !== true || isBlank || entity.isBlank) return undefined;
    const version = this.#versionBefore();
    return version < this.#code.version ? version : undefined;
  }

  /** It has been: with this turn's commit the state, as it is now, is of the version of its code. */
  broughtUp(): void {
    const { entity, writer } = this.#scope;
    // Not when the turn ends: a fork that is merged meanwhile brings what was not looked at.
    this.#broughtUpTo = versionStamp(this.#code?.version ?? 1, entity.context, writer);
  }

  /** When the entity is to expire, in milliseconds since the epoch; `Infinity`: never. */
  expireAt(at: number): void {
    this.#scope.checkReadable();
    this.#expiry = expiryValue(at);
  }

  /** If the turn changes the state and says nothing else, the entity expires then at the earliest. */
  keepUntil(at: number): void {
    this.#scope.checkReadable();
    this.#keptUntil = at;
  }

  /** When the expiry of the entity was noted, at the start of the turn; 0: it was not. */
  get lapsedAt(): HybridTime {
    this.#scope.checkReadable();
    return this.#scope.entity.lapsedAt;
  }

  /**
   * Removes a due timer, or moves it to its next period. For that of the expiry: notes that the entity
   * has lapsed, unless the turn gives it another time. Call this before any other change.
   *
   * @param now milliseconds since the epoch
   * @returns false if it is gone: cancelled, replaced or already removed
   */
  take(timer: EntityTimer, now: number): boolean {
    if (timer.id !== expiryTimerId) return this.timers.take(timer, now);
    this.#scope.checkReadable();
    const present = this.#scope.entity.expiryTimer(timer.operation);
    if (present === undefined || !isSameTimer(present, timer)) return false;
    this.#expiry = -present.at;
    return true;
  }

  /** The entity's timers, this turn's changes included. */
  get timers(): TimersDraft {
    this.#scope.checkReadable();
    this.#timers ??= new TimersDraft(this.#scope);
    return this.#timers;
  }

  /** The entity's tasks, this turn's changes included. */
  get taskRecords(): TaskRecords {
    this.#scope.checkReadable();
    return (this.#taskRecords ??= new TaskRecords(() => this.#scope.committed(taskRecordsField)));
  }

  /** The entities that it follows: a token by name. */
  get followed(): ElementsDraft {
    this.#scope.checkReadable();
    this.#followed ??= new ElementsDraft(
      new Place(this.#scope, crdt.map(), [followedField], undefined),
    );
    return this.#followed;
  }

  /** Whether it shows nothing of the entity. */
  get hasExpired(): boolean {
    return this.#scope.isBlank && !this.#scope.isDeleted;
  }

  /** The plain value of one field, with this turn's changes. */
  plainOf(field: string): Value | undefined {
    return this.#open()
      .at(this.#shape.fields.findIndex(({ name }) => name === field))
      .plain();
  }

  /** As `DocumentDraft.receive`. A client id belongs to the principal who writes under it first. */
  receive(
    update: Uint8Array,
    principal: string,
    judge: (step: Step) => string | undefined,
  ): string | undefined {
    const authors = this.#openAuthors();
    const document = openDocument(this.#scope);
    const author = {
      documentId: documentIdOf(this.#scope.entity),
      owns: (client: number) => authors.has(`${client} ${principal}`),
      claim: (client: number) => authors.write(`${client} ${principal}`, true),
      nodes: {
        owns: (client: number) => authors.has(String(client)),
        claim: (client: number) => authors.write(String(client), true),
      },
    };
    const refusal = document.receive(update, author, judge);
    if (authors.size > editorLimits.idsMax) document.compacts = "always";
    return refusal;
  }

  /** Begins a fresh document, if that is much smaller. */
  compact(): void {
    openDocument(this.#scope).compacts = "if it pays";
  }

  /** Notes an event, which whoever ends the turn puts into the feed. @throws DataError `too_large` */
  emit(event: StoredEvent): void {
    this.#openEnvelope().emit(event);
  }

  get emitted(): readonly StoredEvent[] {
    return this.#openEnvelope().emitted;
  }

  /** Not to be kept across an `await`: a merge may change it meanwhile. */
  get feed(): Feed {
    const { entity, writer } = this.#scope;
    return (this.#openEnvelope().feed ??= new Feed(entity.feedIfAny, this.#hybridTime, writer));
  }

  /** It has emitted an event, or asked for the feed. */
  get usesFeed(): boolean {
    const envelope = this.#envelope;
    return envelope !== undefined && (envelope.feed !== undefined || envelope.emitted.length > 0);
  }

  /** Records in the dedupe table how the call ended. */
  recordResult(call: EndedCall): void {
    this.#scope.checkReadable();
    if (this.#record !== undefined || call.received > call.number) {
      const { caller, number } = call;
      const name = `call ${number} of ${caller}`;
      throw new LatticeError("internal", `${this.#scope.entity.name}: ${name} ran twice`);
    }
    this.#record = call;
  }

  /** The calls of a caller below a number cannot be repeated after `until`. */
  endCalls(ended: Omit<EndOperation, "type">): void {
    this.#openEnvelope().endCalls(ended);
  }

  /** Puts a call into the outbox. @throws LatticeError `overloaded` if it is full. */
  send(request: SendRequest): void {
    this.#openEnvelope().send(request);
  }

  /** Whether the outbox has room for it. */
  canSend(request: SendRequest): boolean {
    return this.#openEnvelope().canSend(request);
  }

  /** Removes delivered calls from the outbox. */
  confirmSent(ids: readonly SendId[]): void {
    this.#openEnvelope().confirm(ids);
  }

  /** Removes a finally refused call from the outbox and keeps it for inspection. */
  failSent(id: SendId, error: { readonly code: string; readonly message: string }): void {
    this.#openEnvelope().fail(id, error);
  }

  /** Pending and refused calls at the start of the turn. */
  get outbox(): Entity["outbox"] {
    this.#scope.checkReadable();
    return this.#scope.entity.outbox;
  }

  /** Drops a finally refused call that is kept for inspection; false if there is none. */
  discardFailed(id: SendId): boolean {
    return this.#openEnvelope().discard(id) !== undefined;
  }

  /** The same, and sends it again. @throws LatticeError `overloaded` if the outbox is full. */
  resendFailed(id: SendId): boolean {
    const envelope = this.#openEnvelope();
    const failed = envelope.discard(id);
    if (failed === undefined) return false;
    envelope.send(requestOf(failed));
    return true;
  }

  /** Deletes the entity; later writes of the turn start its next generation. */
  delete(): void {
    this.#scope.checkReadable();
    this.#scope.isBlank = true;
    this.#scope.isDeleted = true;
    this.#scope.document = undefined;
    this.#scope.copies = undefined;
    this.#expiry = undefined;
    this.#fields?.reset();
    this.#timers?.reset();
    this.#taskRecords?.reset();
    this.#followed?.reset();
  }

  /**
   * Replaces all that the entity holds, with its timers, unless that has been changed later. The entity
   * is then as old as the state, so that a later change elsewhere can still follow.
   * @param before what was changed before this time is replaced in any case; 0: nothing is
   * @param isDryRun only says what would happen
   */
  adopt(
    state: WholeState,
    { before, isDryRun }: { readonly before: HybridTime; readonly isDryRun: boolean },
  ): Adoption {
    this.#scope.checkReadable();
    const { entity } = this.#scope;
    const adopted = adoptionOf(entity, state, { known: this.#shape.fields, before });
    if (typeof adopted === "string") return adopted;
    if (isDryRun) return "written";
    if (entity.hybridTime > 0) this.delete();
    this.#whole = adopted;
    if (before === 0 && adopted.changedAt > 0)
      this.#hybridTime = Math.max(adopted.changedAt, entity.hybridTime + 1);
    for (const [name, plain] of sharedIn(adopted.fields))
      appendPlain(openDocument(this.#scope).edit(), name, plain);
    return "written";
  }

  /** Adds the call records, sends and feed of another cluster's entity to one that has none. */
  adoptEnvelope(envelope: WholeEnvelope): void {
    this.#openEnvelope().adopt(envelope);
  }

  /**
   * Ends the draft. Returns everything that the turn did as one commit, which still has to be
   * applied to the entity, or `undefined` if it changed nothing.
   *
   * @throws LatticeError `too_large` if the entity would exceed its limits; `cancelled` if the
   *   draft is revoked or finished
   */
  finish(upkeep = upkeepDefault): StateCommit | undefined {
    const { retireAt } = upkeep;
    this.#scope.checkReadable();
    const { entity, writer } = this.#scope;
    const last = entity.sequenceOf(writer);
    const begins = last === 0 && this.#usedUp > 0;
    const sequence = (begins ? this.#usedUp : last) + 1;
    this.#collect(sequence, this.hasEditors ? { ...upkeep, hasEditors: true } : upkeep);
    const incarnation = this.#incarnationAfter(gathered.count);
    this.#scope.revoke();
    this.#envelope?.collect(gathered);
    if (this.#record !== undefined) gathered.push({ type: "record", call: this.#record });
    if (gathered.count === 0 && incarnation === this.#incarnation) return undefined;
    if (entity.context.writerCount >= retireAt) this.#collectRetirement(retireAt);
    const operations = gathered.take();
    const id = { entity: entity.name, writer, sequence };
    const body = { incarnation, hybridTime: this.#hybridTime, operations, begins };
    const commit = new StateCommit(id, body, this.#scope.document?.working);
    this.#checkSize(commit);
    return commit;
  }

  /** Disables the draft: from now on every handle throws `cancelled`. */
  revoke(): void {
    this.#scope.revoke();
  }

  #open(): FieldDrafts {
    this.#fields ??= new FieldDrafts(this.#scope, this.#shape);
    return this.#fields;
  }

  #openAuthors(): ElementsDraft {
    return (this.#authors ??= new ElementsDraft(
      new Place(this.#scope, crdt.map(), [authorsField], undefined),
    ));
  }

  #openEnvelope(): EnvelopeDraft {
    this.#scope.checkReadable();
    this.#envelope ??= new EnvelopeDraft(this.#scope);
    return this.#envelope;
  }

  #collect(sequence: number, rule: HistoryRule): void {
    gathered.begin();
    const beginsAnew = this.hasExpired;
    if (beginsAnew) this.#collectRemovals();
    const removalCount = gathered.count;
    this.#fields?.collect(gathered, sequence);
    this.#collectWhole(sequence);
    const change = this.#scope.document?.finish(rule);
    if (change !== undefined) this.#collectTexts(change);
    if (gathered.count > removalCount || this.#emitsAndStays) this.#renewExpiry();
    this.#collectHidden();
    // What has expired stays as it is until something is written.
    if (gathered.count === removalCount) gathered.begin();
    else if (beginsAnew && this.#scope.document === undefined) this.#removeTexts(rule);
    this.#collectVersion();
  }

  #collectHidden(): void {
    this.#timers?.collect(gathered);
    this.#taskRecords?.collect(gathered, this.#scope.writer);
    this.#followed?.collect(gathered);
    this.#authors?.collect(gathered);
    if (this.#expiry !== undefined) this.#write(expiryPath, this.#expiry);
  }

  /**
   * Removes what an expired entity holds, but no more than is seen here: what the other side of a
   * split has written meanwhile stays.
   */
  #collectRemovals(): void {
    for (const [field, node] of this.#scope.entity.contents.entries(false)) {
      if (field === documentField) continue;
      const removal = removalAt(this.#scope, [field], node);
      if (removal !== undefined) gathered.push(removal);
    }
  }

  #removeTexts(rule: HistoryRule): void {
    // Without Yjs no field of the function is a text, so nobody sees them.
    if (this.#scope.entity.documentsIfAny === undefined || loadedYjs() === undefined) return;
    const change = openDocument(this.#scope).finish(rule);
    if (change !== undefined) this.#collectTexts(change);
  }

  /** Else the events of a key that only emits would never expire. */
  get #emitsAndStays(): boolean {
    return (
      this.#envelope !== undefined && this.#envelope.emitted.length > 0 && !this.#scope.isDeleted
    );
  }

  #renewExpiry(): void {
    // Nobody has used it.
    if (this.#scope.document?.compacts === "if it pays") return;
    // An import or restore brings its own expiry, which may have passed.
    if (this.#whole?.fields[expiryField] !== undefined) return;
    if (this.#whole?.fields[reservedField] !== undefined) return;
    const { entity, isBlank } = this.#scope;
    const present = isBlank ? 0 : (entity.expireAt ?? 0);
    if (this.#expiry === undefined && present < this.#keptUntil) this.#expiry = this.#keptUntil;
  }

  /** Notes which code has written, where that matters: it is older than the state, or migrates. */
  #collectVersion(): void {
    if (this.#code === undefined) return;
    const { version, migrates } = this.#code;
    const { entity, writer, isDeleted } = this.#scope;
    const broughtUpTo = isDeleted ? undefined : this.#broughtUpTo;
    if (gathered.count === 0 && broughtUpTo === undefined) return;
    const before = this.#versionBefore();
    const isBegun = isDeleted || entity.isBlank;
    const isRaised = migrates && before < version && (isBegun || broughtUpTo !== undefined);
    if (isRaised || before > version)
      this.#write(versionPath, broughtUpTo ?? versionStamp(version, entity.context, writer));
  }

  #versionBefore(): number {
    const { entity, writer } = this.#scope;
    return versionIn(asCell(this.#scope.committed(versionField)), entity.context, writer);
  }

  #collectWhole(sequence: number): void {
    if (this.#whole === undefined) return;
    const { fields, document = [] } = this.#whole;
    collectFields(fields, gathered, sequence);
    // Under a new name, or editors would add what they have of the old one.
    const hasDocument = document.length > 0 || this.#scope.document !== undefined;
    if (hasDocument && !this.isFork) this.#write(documentPath, true);
    for (const update of document) gathered.push({ type: "text", update });
  }

  #collectTexts({ update, isFresh, edits }: DocumentChange): void {
    if (isFresh) {
      this.#write(documentPath, true);
      this.#openAuthors().clear();
    }
    gathered.push({ type: "text", update });
    if (edits === undefined) return;
    gathered.push({ type: "edits", document: documentOf(this.#internal(documentField)), ...edits });
  }

  /** An internal field, which outlives what has expired. */
  #internal(field: string): StateNode | undefined {
    return this.#scope.isDeleted ? undefined : this.#scope.entity.contents.get(field);
  }

  /** Writes one. */
  #write(path: Path, value: Value): void {
    const cell = asCell(this.#internal(path[0]!));
    const seen = seenInCell(cell, this.#scope.writer);
    gathered.push({ type: "write", path, seen, value });
  }

  /** Must be the last operation, because earlier ones still name the writers that it retires. */
  #collectRetirement(retireAt: number): void {
    const { entity, writer } = this.#scope;
    const retirement = retirementBy(writer, entity.context, retireAt);
    if (retirement !== undefined) gathered.push(retirement);
  }

  /** The generation that the commit belongs to. */
  #incarnationAfter(contentChanges: number): number {
    const isDead = this.#incarnation % 2 === 1;
    const isWritten = contentChanges > 0 || this.#whole?.isAlive === true;
    if (isWritten && (isDead || this.#scope.isDeleted)) return this.#incarnation + (isDead ? 1 : 2);
    return this.#scope.isDeleted && !isDead ? this.#incarnation + 1 : this.#incarnation;
  }

  /**
   * The sum of all writes is an upper bound of the growth; the exact size is computed only if that
   * exceeds the limit.
   */
  #checkSize(commit: StateCommit): void {
    const { entity, growth } = this.#scope;
    // A state that was read off an entity had its size there; people may have changed the other ones.
    const isTyped = this.#whole?.about !== undefined;
    const isSmall = growth === 0 || entity.contents.bytes + growth <= scalarBytesMax;
    if (isSmall && !isTyped) return;
    const trial = entity.clone();
    trial.apply(commit);
    const bytes = trial.contents.bytes - taskRecordsBytes(trial.contents);
    if (bytes > scalarBytesMax) throw tooLarge(entity.name, bytes);
  }
}
