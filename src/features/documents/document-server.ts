/**
 * Serves the editors of the documents that this node leads. It answers their requests, times out
 * silent editors, and compacts idle documents.
 */
import { encodeValue } from "../../codec/value-bytes.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { documentsOf, editOperation } from "./editing.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import { plainMetadata } from "../../model/call-metadata.ts";
import { editorLimits, type EditRequest, type Joined } from "../../model/documents.ts";
import { isFinal, isLive } from "../../membership/member.ts";
import { LatticeError } from "../../model/error.ts";
import { splitEntityName, type EntityName, type PartitionId } from "../../model/ids.ts";
import type { Value } from "../../model/value.ts";
import { Entity } from "../../state/entity.ts";
import { versionOf } from "../../state/envelope/code-version.ts";
import { noop } from "../../model/empty.ts";
import { migrationFeature } from "../migration/feature.ts";
import { confirmKey, mayShowAtOnce } from "../watch/confirm-primary.ts";
import type { CallMessage } from "../../wire/messages.ts";
import { emptyReply } from "../../runtime/calls/newest-read.ts";
import {
  failureOf,
  ServedCall,
  type CallUnderWay,
  type Origin,
} from "../../runtime/calls/served-call.ts";
import {
  DocumentRoom,
  type Editor,
  type Poll,
  type RequestOf,
  type Shown,
} from "./document-room.ts";
import { mayBeOffline, noteVisit } from "./plain-editors.ts";
import { readRequest } from "./requests.ts";

const roundMs = 1_000;
/**
 * A poll is answered after this time even without changes, so the editor knows that the connection
 * works.
 */
const pollMs = 4_000;
/** An editor that has not polled for this long is removed. */
const silenceMs = 15_000;
/**
 * How long the received parts of a large update are kept while waiting for the next part. It
 * exceeds the time for which an editor on a slow network keeps trying to send a part.
 */
const partsMs = 180_000;
/** While nodes are unreachable, the idle time before compaction is multiplied by this factor. */
const splitPatience = 12;
/** The estimated memory overhead of an editor, or of one part of an update. */
const overheadBytes = 1_024;

export class DocumentServer {
  readonly #runtime: Runtime;
  readonly #rooms = new Map<EntityName, DocumentRoom>();
  readonly #changed = new Set<DocumentRoom>();
  /**
   * The estimated memory held for editors. It is recounted every second, and only grows in between.
   */
  #heldBytes = 0;
  #hasRounds = false;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  serve(
    call: CallMessage,
    address: EntityAddress,
    origin: Origin,
    isRepeated = false,
  ): CallUnderWay | undefined {
    try {
      return this.#serve(call, this.#roomOf(address), origin, isRepeated);
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
      this.#answer(call, origin, error);
      return undefined;
    }
  }

  changed(name: EntityName): void {
    const room = this.#rooms.size === 0 ? undefined : this.#rooms.get(name);
    if (room === undefined || room.editors.size === 0) return;
    if (this.#changed.size === 0) this.#runtime.scheduler.defer(this.#flush);
    this.#changed.add(room);
  }

  /**
   * Schedules the compaction of a document whose edit history is long. Handlers also change
   * documents, so the history can grow while no editor is connected.
   */
  noteHistory({ name, documents }: Entity): void {
    const { registry, addresses, partitions, settings } = this.#runtime;
    if (documents.bytes <= settings.historyBytes || this.#rooms.has(name)) return;
    const { functionName, key } = splitEntityName(name);
    if (
      !registry.has(functionName) ||
      registry.find(functionName).definition.documents === undefined
    )
      return;
    const address = addresses.of(functionName, key);
    if (partitions.isServing(address.partition)) this.#roomOf(address);
  }

  /**
   * Closes the partition's documents, so that their editors rejoin at the node that now serves it.
   */
  partitionEnded(partition: PartitionId): void {
    for (const room of this.#rooms.values())
      if (room.address.partition === partition) this.#close(room);
  }

  #serve(
    call: CallMessage,
    room: DocumentRoom,
    origin: Origin,
    isRepeated: boolean,
  ): CallUnderWay | undefined {
    const request = readRequest(call.input);
    const { principal } = call.metadata;
    const name = `${principal}\n${request.editor}`;
    const editor = room.editors.get(name);
    const answer = (value: unknown): void => this.#answer(call, origin, value);
    if (request.type === "edit") return this.#edit(call, room, origin, withParts(request, editor));
    // Editors get the stored document, so it must be migrated first, also after a deploy.
    const migrating = isRepeated ? undefined : this.#migrate(room.address);
    if (request.type === "join" && !isRepeated) {
      const waiting = this.#waitToJoin(call, room.address, origin, migrating);
      if (waiting !== undefined) return waiting;
    }
    if (request.type === "join")
      answer(this.#join(room, editor ?? newEditor(name, principal), request));
    else if (editor === undefined) answer(this.#answerToStranger(room.address));
    else if (request.type === "poll") return this.#poll(room, editor, { ...request, answer });
    else {
      if (request.type === "part") this.#part(room, editor, request);
      else {
        this.#hold(request.entry[2].length);
        room.tell(editor, request.entry);
      }
      this.changed(room.address.name);
      answer(null);
    }
    return undefined;
  }

  /** Repeats a join once the document is migrated and known to be current, unless it is both already. */
  #waitToJoin(
    call: CallMessage,
    address: EntityAddress,
    origin: Origin,
    migrating: Promise<void> | undefined,
  ): CallUnderWay | undefined {
    const isCurrent = mayShowAtOnce(this.#runtime, address);
    if (isCurrent && migrating === undefined) return undefined;
    const confirming = isCurrent || confirmKey(this.#runtime, address);
    void Promise.resolve(migrating).then(async () => {
      if (await confirming) this.serve(call, address, origin, true);
      else this.#answer(call, origin, noMajority(address));
    });
    return { cancel: noop };
  }

  /**
   * Returns `null`, which makes an unknown editor join. If that would be refused here, it returns
   * the refusal, so that the request goes on to the node where the editor has joined.
   */
  #answerToStranger(address: EntityAddress): LatticeError | null {
    const { registry, partitions } = this.#runtime;
    const mayJoin =
      partitions.isPrimary(address.partition) ||
      registry.whenSplitOf(address.functionName) === "serve";
    return mayJoin ? null : noMajority(address);
  }

  #migrate(address: EntityAddress): Promise<void> | undefined {
    const { code } = this.#runtime.registry.find(address.functionName);
    if (!code.migrates) return undefined;
    const { entity } = this.#show(address);
    if (entity.isBlank || versionOf(entity) >= code.version) return undefined;
    return this.#runtime.use(migrationFeature).store(address.name);
  }

  #join(room: DocumentRoom, editor: Editor, request: RequestOf<"join">): Joined {
    this.#hold(0);
    editor.seenAt = this.#runtime.platform.clock.now();
    return room.join(editor, request);
  }

  #poll(room: DocumentRoom, editor: Editor, poll: Poll): CallUnderWay | undefined {
    editor.poll?.answer(null);
    editor.poll = poll;
    editor.seenAt = this.#runtime.platform.clock.now();
    room.answer([editor]);
    const cancel = (): void => {
      if (editor.poll !== poll) return;
      room.remove(editor);
      this.changed(room.address.name);
    };
    return editor.poll === poll ? { cancel } : undefined;
  }

  #part(room: DocumentRoom, editor: Editor, request: RequestOf<"part">): void {
    if (!room.mayWrite(editor))
      throw new LatticeError("permission_denied", "you may not edit this document");
    this.#hold(request.bytes.length);
    addPart(editor, request);
    editor.partAt = this.#runtime.platform.clock.now();
  }

  /**
   * Runs an edit as a turn with the function's usual `acks`. It needs no deduplication, because Yjs
   * ignores repeated updates.
   */
  #edit(
    call: CallMessage,
    { address }: DocumentRoom,
    origin: Origin,
    request: EditRequest,
  ): CallUnderWay | undefined {
    const { self, platform, turns } = this.#runtime;
    const { principal, inSession } = call.metadata;
    const metadata = { ...plainMetadata, principal, inSession };
    const input = request.partCount === 0 ? call.input : encodeValue({ ...request });
    const edit = { ...call, operation: editOperation, metadata, input };
    const served = new ServedCall(edit, { address, origin, self, now: platform.clock.now() });
    served.turn = turns.submit(served);
    return served.isOver ? undefined : served;
  }

  #answer({ id }: CallMessage, origin: Origin, value: unknown): void {
    const { self } = this.#runtime;
    origin.done(id);
    if (value instanceof LatticeError) origin.answer(failureOf(id, value, self));
    else origin.answer({ ...emptyReply(id, self), value: encodeValue(value as Value) });
  }

  #hold(bytes: number): void {
    if (this.#heldBytes > editorLimits.heldBytesMax) {
      const message = `${this.#runtime.self} has reached its memory limit for document editors: try again later`;
      throw new LatticeError("overloaded", message, { retryAfterMs: roundMs });
    }
    this.#heldBytes += overheadBytes + bytes;
  }

  #roomOf(address: EntityAddress): DocumentRoom {
    const { registry, platform, partitions, scheduler } = this.#runtime;
    const registered = registry.find(address.functionName);
    documentsOf(registered);
    if (!partitions.isServing(address.partition))
      throw new LatticeError("unavailable", "another node is the primary of this document's key");
    let room = this.#rooms.get(address.name);
    if (room === undefined) {
      room = new DocumentRoom(address, registered, platform, () => this.#show(address));
      this.#rooms.set(address.name, room);
      if (!this.#hasRounds) scheduler.after(roundMs, this.#makeRound);
      this.#hasRounds = true;
    }
    return room;
  }

  #show({ partition, name }: EntityAddress): Shown {
    const { partitions } = this.#runtime;
    const blank = (): Entity =>
      Entity.create(name, partitions.replica(partition)?.reserveIncarnation(name));
    const { entity = blank(), degraded } = partitions.visible(partition, name);
    return {
      entity,
      degraded,
      hasExpired: entity.hasExpired(this.#runtime.expiryNow()),
    };
  }

  #close(room: DocumentRoom): void {
    this.#rooms.delete(room.address.name);
    this.#changed.delete(room);
    room.close();
  }

  readonly #flush = (): void => {
    const rooms = [...this.#changed];
    this.#changed.clear();
    for (const room of rooms) if (room.editors.size > 0) room.answer(room.editors.values());
  };

  readonly #makeRound = (): void => {
    const { platform, scheduler } = this.#runtime;
    const now = platform.clock.now();
    this.#heldBytes = 0;
    for (const room of this.#rooms.values()) {
      for (const editor of room.editors.values()) {
        if (now - editor.partAt > partsMs) editor.parts = [];
        if (editor.poll === undefined && now - editor.seenAt > silenceMs) room.remove(editor);
        else
          this.#heldBytes +=
            overheadBytes + (editor.awareness?.[2].length ?? 0) + bytesOf(editor.parts);
      }
      if (room.isVisited) noteVisit(this.#runtime, room, this.#committed(room));
      if (room.editors.size > 0) room.answer(room.editors.values(), now - pollMs);
      else this.#compactIfIdle(room, now - room.usedAt);
    }
    this.#hasRounds = this.#rooms.size > 0;
    if (this.#hasRounds) scheduler.after(roundMs, this.#makeRound);
  };

  /** Unlike `visible`, this does not keep the document parsed. */
  #committed({ address }: DocumentRoom): Entity | undefined {
    return this.#runtime.partitions.replica(address.partition)?.committedEntity(address.name);
  }

  /**
   * Whether any member is unreachable, so that there may be editors on the other side of a network
   * split.
   */
  #missesNodes(): boolean {
    const members = [...this.#runtime.cluster.members.values()];
    return members.some((member) => !isLive(member) && !isFinal(member.status));
  }

  #compactIfIdle(room: DocumentRoom, idleMs: number): void {
    const { turns, settings } = this.#runtime;
    const { address } = room;
    const entity = this.#committed(room);
    const isLarge = (entity?.documents.bytes ?? 0) > settings.historyBytes;
    const { compactAfterMs } = documentsOf(room.registered);
    const patience = idleMs >= compactAfterMs && this.#missesNodes() ? splitPatience : 1;
    if (isLarge && idleMs < patience * compactAfterMs) return;
    this.#close(room);
    // The next change, editor or takeover opens the room again.
    if (!isLarge || mayBeOffline(this.#runtime, room, entity!)) return;
    const isAlone = (): boolean => (this.#rooms.get(address.name)?.editors.size ?? 0) === 0;
    // If compaction fails, the next change or editor triggers it again.
    turns.runInternal(
      address,
      (draft) => isAlone() && draft.compact(),
      () => undefined,
    );
  }
}

function noMajority({ name }: EntityAddress): LatticeError {
  const message = `${name}: this node cannot reach a majority, and whenSplit is "refuse"`;
  return new LatticeError("unavailable", message);
}

function newEditor(name: string, principal: string): Editor {
  return {
    name,
    principal,
    writes: false,
    canWrite: false,
    isPlain: false,
    seenAt: 0,
    awareness: undefined,
    parts: [],
    partAt: 0,
    poll: undefined,
  };
}

function bytesOf(parts: readonly Uint8Array[]): number {
  return parts.reduce((sum, { length }) => sum + overheadBytes + length, 0);
}

function addPart(editor: Editor, { index, bytes }: RequestOf<"part">): void {
  if (index > editor.parts.length) return;
  const earlier = editor.parts.slice(0, index);
  if (bytesOf(earlier) >= editorLimits.updateBytesMax) {
    throw new LatticeError("too_large", `an edit has at most ${editorLimits.updateBytesMax} bytes`);
  }
  editor.parts = [...earlier, bytes.slice()];
}

function withParts(request: EditRequest, editor: Editor | undefined): EditRequest {
  if (request.partCount === 0) return request;
  // The code is not `unavailable`, because retrying this call alone would not help.
  if (editor?.parts.length !== request.partCount)
    throw new LatticeError(
      "cancelled",
      "some parts of this edit are missing: send the parts again",
    );
  const update = new Uint8Array(Buffer.concat(editor.parts));
  editor.parts = [];
  return { ...request, updates: [update] };
}
