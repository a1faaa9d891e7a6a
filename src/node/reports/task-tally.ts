/** Adds up tasks by kind and by error, first on each node and then over all nodes. */
import {
  taskStatuses,
  type CommonErrorView,
  type TaskKindView,
  type TaskStatus,
} from "../../views/task-views.ts";

export class TaskTally {
  readonly #kinds = new Map<
    string,
    TaskKindView & Record<TaskStatus, number> & { handled?: number }
  >();
  readonly #errors = new Map<string, CommonErrorView>();

  /** The counts by kind, sorted by function and name. */
  get kinds(): TaskKindView[] {
    return [...this.#kinds.keys()].sort().map((id) => this.#kinds.get(id)!);
  }

  add(functionName: string, name: string, status: TaskStatus | "handled", count: number): void {
    const id = `${functionName} ${name}`;
    let kind = this.#kinds.get(id);
    if (kind === undefined) {
      kind = { function: functionName, name, failed: 0, stuck: 0, running: 0, waiting: 0 };
      this.#kinds.set(id, kind);
    }
    kind[status] = (kind[status] ?? 0) + count;
  }

  addKinds(kinds: readonly TaskKindView[]): void {
    for (const kind of kinds) {
      for (const status of taskStatuses) this.add(kind.function, kind.name, status, kind[status]);
      if (kind.handled !== undefined) this.add(kind.function, kind.name, "handled", kind.handled);
    }
  }

  /** Counts an error. Messages that differ only in words with digits, such as ids, count as one. */
  addError(error: CommonErrorView): void {
    const pattern = (error.message ?? "").replace(/[\w-]+/g, (word) =>
      /\d/.test(word) ? "" : word,
    );
    const id = `${error.function} ${error.name} ${error.code} ${pattern}`;
    const known = this.#errors.get(id);
    this.#errors.set(id, known ? { ...known, count: known.count + error.count } : error);
  }

  commonestErrors(limit: number): CommonErrorView[] {
    return [...this.#errors.values()].sort((a, b) => b.count - a.count).slice(0, limit);
  }
}
