/** A copy's uncommitted log by entity, as it was at one moment. */
import type { EntityName } from "../../model/ids.ts";
import type { Commit, LogEntry, StreamPosition } from "../../wire/replication-messages.ts";
import type { Copy } from "./copy.ts";

export interface IndexedCommit {
  readonly commit: Commit;
  readonly at: StreamPosition;
  /** Whether a commit of another entity has the same position, as those of a transaction do. */
  readonly sharesPosition: boolean;
}

export class LogIndex {
  readonly #byEntity = new Map<EntityName, IndexedCommit[]>();
  readonly #position: number;
  readonly #committed: number;

  constructor(copy: Copy) {
    this.#position = copy.position;
    this.#committed = copy.committed;
    const log = copy.log();
    const noted = copy.notes.bySubject;
    for (const [index, entry] of log.entries()) {
      const { commit, position } = entry;
      const sharesPosition =
        noted.has(commit.entity) ||
        areJoined(entry, log[index - 1]) ||
        areJoined(entry, log[index + 1]);
      const commits = this.#byEntity.get(commit.entity) ?? [];
      commits.push({ commit, at: { synced: copy.synced, position }, sharesPosition });
      this.#byEntity.set(commit.entity, commits);
    }
  }

  of(name: EntityName): readonly IndexedCommit[] {
    return this.#byEntity.get(name) ?? [];
  }

  /** Whether the log is unchanged, given that the copy is still of the same term. */
  isCurrent({ position, committed }: Copy): boolean {
    return position === this.#position && committed === this.#committed;
  }
}

function areJoined({ position, commit }: LogEntry, other: LogEntry | undefined): boolean {
  return other?.position === position && other.commit.entity !== commit.entity;
}
