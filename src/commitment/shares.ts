/** Takes the shares on this node through their stages, each when it is first in all its lines. */
import type { OwnAcks } from "../model/acks.ts";
import { assert } from "../model/assert.ts";
import type { EntityName, NodeId } from "../model/ids.ts";
import { TransientMap } from "../platform/transient-map.ts";
import { StateCommit } from "../state/commit.ts";
import { encodeDecisionNote, encodeIntentNote } from "../state/encoding/notes.ts";
import { intentId, intentValue, ledgerChange, type Intent } from "../state/envelope/ledger.ts";
import { commitsOfIntent } from "../state/intent-commits.ts";
import { ledgerCommit } from "../state/ledger-commit.ts";
import type { Note } from "../wire/replication-messages.ts";
import type { Decisions } from "./decisions.ts";
import { Place, Share, type Made, type Stage } from "./line.ts";
import { noteBytesMax, type NoteRoom } from "./note-room.ts";
import type { Host } from "./ports.ts";
import type { Confirmation, Entry, Key, Opened, Waiter } from "./types.ts";
import type { Receipts } from "./receipts.ts";
import type { StepQueue } from "./step-queue.ts";

/** After this many sweeps, and again, a share asks whether its attempt has ended without a word. */
const sweepsPerQuestion = 5;
/** Nothing builds on a line whose first place has been found by this many sweeps. */
const sweepsUntilStuck = 4;
/** What waits behind an intent that has been found this often is undone, so that it holds no further keys. */
const sweepsUntilCut = 15;
const none: readonly never[] = [];
const undone: Confirmation = { type: "undone" };
const indeterminate: Confirmation = { type: "indeterminate" };

export interface SharesParts {
  readonly host: Host;
  readonly queue: StepQueue;
  readonly room: NoteRoom;
  readonly decisions: Decisions;
  readonly receipts: Receipts;
}

export class Shares {
  /** How many intents this node has found that were stored in an earlier term. */
  inheritedCount = 0;
  discardedCount = 0;
  /** How many shares were undone because one ahead of them was. */
  cutCount = 0;
  readonly #host: Host;
  readonly #parts: SharesParts;
  readonly #byAttempt = new TransientMap<string, Share[]>();

  constructor(parts: SharesParts) {
    this.#host = parts.host;
    this.#parts = parts;
  }

  get all(): Share[] {
    return this.#byAttempt.values().flat();
  }

  get isEmpty(): boolean {
    return this.#byAttempt.size === 0;
  }

  of(attempt: string): readonly Share[] {
    return this.#byAttempt.get(attempt) ?? none;
  }

  /** Begins a share. Its places must follow before anything else happens. */
  begin(attempt: string, key: Key, leadership: object, coordinator: NodeId): Share {
    const share = new Share(attempt, key, leadership, coordinator);
    share.madeAt = this.#host.now();
    if (this.#byAttempt.get(attempt)?.push(share) === undefined)
      this.#byAttempt.set(attempt, [share]);
    this.#host.sweepSoon();
    return share;
  }

  /**
   * Puts the commits of a key at the end of its line. The caller must have the key alone.
   * @param isFirm whether a later handler may run on them
   */
  place(share: Share, key: Key, made: Made, isFirm: boolean): Place {
    const line = this.#host.lineOf(key);
    const place = new Place(share, line, made, isFirm);
    line.places.push(place);
    share.places.push(place);
    this.#host.placed(place);
    return place;
  }

  /** Has a share stored as an intent. `onStored` hears when that is safe. */
  prepare(share: Share, decider: EntityName, onStored: Waiter): void {
    share.decider = decider;
    share.onStored = onStored;
    let bytes = 0;
    for (const { commits, line } of share.places) {
      line.intentCount += 1;
      for (const { delta } of commits) bytes += delta.length;
    }
    // An intent in a ledger takes a sequence number, so its commits will get new ones.
    if (!this.#host.hasNotes || bytes > noteBytesMax / 2)
      for (const place of share.places) place.isFirm = false;
    this.#goOn(share, "storing");
  }

  /** Has a share committed, together with the decision for the intents of `written` on `nodes`. */
  decide(share: Share, written: Share["written"], nodes: Share["nodes"]): void {
    share.written = written;
    share.nodes = nodes;
    this.#goOn(share, "deciding");
  }

  /** Commits a share at once, if nothing is ahead of it. This is the only step that a turn may take. */
  decideNow(share: Share, written: Share["written"], nodes: Share["nodes"]): void {
    assert(share.stage === "waiting" && share.isFirst, "T13: only the first of a line leaves it");
    share.written = written;
    share.nodes = nodes;
    share.stage = "deciding";
    this.review(share);
  }

  /** Applies the intents of an attempt whose decision is safe, or discards all shares of one that has aborted. */
  end(attempt: string, outcome: "apply" | "discard", from: NodeId = ""): void {
    for (const share of [...this.of(attempt)]) {
      if (share.stage === "stored") {
        share.receiptTo = from;
        share.stage = outcome === "apply" ? "applying" : "discarding";
        this.review(share);
      } else if (outcome === "discard" && !share.isStored) this.undo(share);
    }
  }

  /** Takes up an intent that was stored in another term, or in another cluster. */
  inherit(key: Key, leadership: object, intent: Intent, noteId?: number): void {
    const isKnown = (share: Share): boolean =>
      share.leadership === leadership &&
      share.places.some(({ line }) => line.key.name === key.name);
    if (this.of(intent.attempt).some(isKnown)) return;
    const share = this.begin(intent.attempt, key, leadership, "");
    share.stage = "stored";
    share.decider = intent.decider;
    share.noteIds = noteId === undefined ? none : [noteId];
    share.sweepCount = sweepsPerQuestion - 1;
    const commits = intent.commits.map((commit) => StateCommit.decode(commit));
    const made = { commits, incarnation: intent.incarnation, sequence: NaN };
    this.place(share, key, made, false).line.intentCount += 1;
    this.inheritedCount += 1;
  }

  #goOn(share: Share, stage: Stage): void {
    assert(share.stage === "waiting", "a share is stored or decided once");
    share.stage = stage;
    this.#parts.queue.push(share);
  }

  /** Takes a share's next step, if it has one and is first in its lines. */
  review(share: Share): void {
    const { stage, key } = share;
    if (stage === "over") return;
    if (this.#host.leadershipOf(key.partition) !== share.leadership) return this.#lose(share);
    if (stage === "waiting" || stage === "stored" || !share.isFirst) return;
    const opened = this.#open(share);
    // A stored intent must wait, and a sweep tries again.
    if (opened === undefined) return share.isStored ? undefined : this.undo(share);
    if (stage === "storing") this.#store(share, opened);
    else if (stage === "deciding") this.#decide(share, opened);
    else if (stage === "applying") this.#apply(share, opened);
    else this.#discard(share, opened);
  }

  /** Opens the keys of a share, unless one of them cannot take its commits now. */
  #open({ places, isStored }: Share): Opened[] | undefined {
    const opened: Opened[] = [];
    for (const place of places) {
      const open = this.#host.open(place.line.key);
      if (open === undefined || !(isStored || isBasis(place, open))) return undefined;
      opened.push(open);
    }
    return opened;
  }

  #store(share: Share, opened: readonly Opened[]): void {
    const { attempt, decider, key, places, onStored } = share;
    const host = this.#host;
    const intents: Intent[] = [];
    const added: Note[] = [];
    let bytes = 0;
    const firstId = host.nextNoteId(key.partition);
    for (const { line, incarnation, commits } of places) {
      const intent = { attempt, decider, incarnation, commits };
      intents.push(intent);
      host.stored(line.places[0]!);
      if (!host.hasNotes || bytes > noteBytesMax) continue;
      const note = { id: firstId + added.length, bytes: encodeIntentNote(line.key.name, intent) };
      added.push(note);
      bytes += note.bytes.length;
    }
    share.stage = "stored";
    share.onStored = undefined;
    share.sweepCount = 0;
    if (host.hasNotes && this.#parts.room.take(key.partition, bytes)) {
      share.noteIds = added.map(({ id }) => id);
      share.noteBytes = bytes;
      return host.append(key, { commits: none, notes: { added, dropped: none } }, "kept", onStored);
    }
    for (const place of places) this.#loosen(place);
    const commits = opened.map((open, at) =>
      ledgerCommit(open, intentId, intentValue(intents[at]!)),
    );
    host.append(key, { commits, notes: undefined }, "kept", onStored);
  }

  #decide(share: Share, opened: readonly Opened[]): void {
    const { attempt, key, places, written, acks } = share;
    const host = this.#host;
    const waiter = this.#waiterOfCommits(share);
    let commits: StateCommit[] = [];
    for (const place of places) commits = commits.concat(place.commits);
    if (written.length === 0) {
      if (commits.length > 0) this.#append(share, { commits, notes: undefined }, acks, waiter);
      else {
        host.confirm(key, acks, waiter);
        this.#leave(share);
      }
      return;
    }
    const bytes = encodeDecisionNote(key.name, attempt, written);
    const isNote = host.hasNotes && this.#parts.room.take(key.partition, bytes.length);
    const note = isNote ? { id: host.nextNoteId(key.partition), bytes } : undefined;
    if (note === undefined) commits = this.#withLedgerEntry(share, commits, opened);
    const decision = this.#parts.decisions.add(share, note, waiter);
    this.#append(
      share,
      { commits, notes: note && { added: [note], dropped: none } },
      acks,
      decision,
    );
  }

  /** Adds a decision to the ledger of its decider. */
  #withLedgerEntry(
    { attempt, key, places, written }: Share,
    commits: readonly StateCommit[],
    opened: readonly Opened[],
  ): StateCommit[] {
    const at = commits.findIndex(({ entity }) => entity === key.name);
    const placeAt = places.findIndex(({ line }) => line.key.name === key.name);
    const open = opened[placeAt] ?? this.#host.open(key)!;
    const own = commits[at];
    if (own !== undefined) {
      const entry = ledgerChange(open.entity, own.writer, attempt, written);
      return commits.with(at, own.withOperations([...own.operations, entry]));
    }
    if (placeAt >= 0) this.#loosen(places[placeAt]!);
    return [ledgerCommit(open, attempt, written), ...commits];
  }

  #apply(share: Share, opened: readonly Opened[]): void {
    const { attempt, decider, places, noteIds } = share;
    let commits: StateCommit[] = [];
    for (const [at, place] of places.entries()) {
      const open = opened[at]!;
      if (noteIds.length === 0 || !isBasis(place, open)) {
        this.#loosen(place);
        const { incarnation } = place;
        const made = commitsOfIntent(open, {
          attempt,
          decider,
          incarnation,
          commits: place.commits,
        });
        place.commits =
          made.length > 0 || noteIds.length > 0 ? made : [ledgerCommit(open, intentId)];
      }
      commits = commits.concat(place.commits);
    }
    const notes = noteIds.length > 0 ? { added: none, dropped: noteIds } : undefined;
    if (share.receiptTo !== "") this.#parts.receipts.add(share);
    const hasCaller = share.waiter !== undefined;
    const isAwaited = hasCaller || places.some((place) => this.#host.hasAfterCommit(place));
    const waiter = isAwaited ? this.#waiterOfCommits(share) : undefined;
    this.#append(share, { commits, notes }, hasCaller ? share.acks : "majority", waiter);
  }

  /** Passes the confirmation of a share's commits to its waiter, and then to its places. */
  #waiterOfCommits(share: Share): Waiter {
    const host = this.#host;
    return {
      isUnattended: share.waiter?.isUnattended ?? true,
      confirmed(confirmation) {
        share.waiter?.confirmed(confirmation);
        if (confirmation.type === "ok") for (const place of share.places) host.committed(place);
      },
    };
  }

  #discard(share: Share, opened: readonly Opened[]): void {
    const { key, noteIds } = share;
    const isNoted = noteIds.length > 0;
    this.discardedCount += 1;
    const commits = isNoted ? none : opened.map((open) => ledgerCommit(open, intentId));
    const notes = isNoted ? { added: none, dropped: noteIds } : undefined;
    this.#host.append(key, { commits, notes }, "majority", undefined);
    this.#cut([share]);
  }

  #append(share: Share, entry: Entry, acks: OwnAcks, waiter: Waiter | undefined): void {
    assert(share.isFirst, "T13: only the first of a line leaves it");
    for (const place of share.places) this.#host.appending(place);
    this.#host.append(share.key, entry, acks, waiter);
    this.#leave(share);
  }

  #leave(share: Share): void {
    this.#forget(share);
    for (const place of share.places) place.line.shift();
    for (const place of share.places) this.#left(place, "appended");
  }

  /** Undoes a share that has stored nothing, and all that builds on it. */
  undo(share: Share): void {
    assert(!share.isStored, "T8: only its decider ends an intent");
    this.#cut([share]);
  }

  /** Undoes all that builds on a place, whose commits will be appended under other numbers. */
  #loosen(place: Place): void {
    place.isFirm = false;
    this.#cut(sharesBehind(place));
    this.#host.spoil(place.line.key);
  }

  /** Gives up a share of a term that has ended. The next primary inherits what it has stored. */
  #lose(share: Share): void {
    this.#cut([share], share.isStored ? share : undefined);
  }

  /**
   * Removes shares from their lines, and all that is behind them. Their waiters hear of it before the keys
   * are free, so that no later call can pass an earlier one.
   * @param lost the share whose outcome is unknown
   */
  #cut(doomed: Share[], lost?: Share): void {
    const cut = this.#takeOut(doomed);
    for (const share of cut) {
      share.onStored?.confirmed(undone);
      share.waiter?.confirmed(share === lost ? indeterminate : undone);
      this.#abortIntents(share);
    }
    const places = cut.flatMap((share) => share.places);
    for (const { commits, line } of places) if (commits.length > 0) this.#host.spoil(line.key);
    for (const place of places) this.#left(place, place.share === lost ? "lost" : "undone");
  }

  /** Takes shares and those behind them out of their lines, and returns them all. */
  #takeOut(doomed: Share[]): Share[] {
    const [cut, givenCount] = [[] as Share[], doomed.length];
    for (const [at, share] of doomed.entries()) {
      if (share.stage === "over") continue;
      if (at >= givenCount) this.cutCount += 1;
      cut.push(share);
      this.#forget(share);
      for (const place of share.places) {
        if (place.commits.length > 0) doomed.push(...sharesBehind(place));
        place.line.remove(place);
      }
    }
    return cut;
  }

  /** Tells the intents of a decision that it will never be made. */
  #abortIntents({ attempt, nodes }: Share): void {
    for (const node of nodes) this.#parts.queue.send(node, { type: "abort", attempt });
  }

  #forget(share: Share): void {
    share.stage = "over";
    this.#parts.room.giveBack(share.key.partition, share.noteBytes);
    const all = this.#byAttempt.get(share.attempt)!;
    if (all.length === 1) this.#byAttempt.delete(share.attempt);
    else all.splice(all.indexOf(share), 1);
  }

  #left(place: Place, how: Parameters<Host["left"]>[1]): void {
    const { line } = place;
    const next = line.places[0];
    if (next !== undefined) this.#parts.queue.push(next.share);
    line.wake(this.#parts.queue);
    this.#host.left(place, how);
  }

  /** Repeats the steps that had to wait, and asks about the attempts that last. */
  sweep(): void {
    for (const share of this.all) {
      this.review(share);
      if (share.stage === "over") continue;
      share.sweepCount += 1;
      if (share.sweepCount >= sweepsUntilStuck)
        for (const { line } of share.places) line.isStuck = true;
      if (share.sweepCount >= sweepsUntilCut && share.isStored)
        this.#cut(share.places.flatMap(sharesBehind));
      if (share.sweepCount % sweepsPerQuestion === 0 && !share.isAsking) this.#ask(share);
    }
  }

  #ask(share: Share): void {
    const { stage, attempt, decider, coordinator } = share;
    const [host, { queue }] = [this.#host, this.#parts];
    if (stage === "stored") {
      share.isAsking = true;
      host.ask(decider, attempt, (verdict) => {
        share.isAsking = false;
        if (verdict === "committed") queue.push(() => this.end(attempt, "apply"));
        else if (verdict === "aborted") queue.push(() => this.end(attempt, "discard"));
      });
    } else if ((stage === "waiting" || stage === "storing") && coordinator !== host.self) {
      share.isAsking = true;
      host.poll(coordinator, attempt, (isRunning) => {
        share.isAsking = false;
        if (!isRunning) queue.push(() => share.stage === stage && this.undo(share));
      });
    }
  }
}

/** Whether a key is still as a change has found it. Only the reaping of a deleted key, or a merge, can pass a place. */
function isBasis({ incarnation, sequence, commits }: Place, { entity, writer }: Opened): boolean {
  if (commits.length === 0) return true;
  return entity.incarnation === incarnation && entity.sequenceOf(writer) === sequence;
}

/** The shares that may have built on a place. An intent that a later term has found has not. */
function sharesBehind(place: Place): Share[] {
  const { places } = place.line;
  return places
    .slice(places.indexOf(place) + 1)
    .map(({ share }) => share)
    .filter(({ isStored }) => !isStored);
}
