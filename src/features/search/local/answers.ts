/** Answers the questions of nodes that want to read locally. An answer describes one moment. */
import { processId, splitEntityName, type PartitionId } from "../../../model/ids.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import { sliceMs } from "../../../runtime/scheduler/time-slice.ts";
import { openChangesFeature, type OpenChanges } from "../../transactions/open-changes.ts";
import type { FunctionIndex } from "../function-index.ts";
import type { Indexes } from "../indexes.ts";
import { OpenMatches } from "../open-matches.ts";
import { Shares } from "../shares.ts";
import type { CodeIds } from "./code-ids.ts";
import type { Answer, FunctionAnswer, Question, Rows, RowsWish, SentMark } from "./messages.ts";

export class Answers {
  readonly #runtime: Runtime;
  readonly #indexes: Indexes;
  readonly #codes: CodeIds;
  readonly #changes: OpenChanges;
  readonly #open: OpenMatches;
  readonly #shares: Shares;

  constructor(runtime: Runtime, indexes: Indexes, codes: CodeIds) {
    this.#runtime = runtime;
    this.#indexes = indexes;
    this.#codes = codes;
    this.#changes = runtime.use(openChangesFeature).changes;
    this.#open = new OpenMatches(runtime, indexes, this.#changes);
    this.#shares = new Shares(runtime.routes);
  }

  answer(question: Question): Answer {
    const { self, boot, partitions, expiryNow, requests } = this.#runtime;
    requests.gather(question.asker);
    const process = processId(self, boot);
    const time = expiryNow();
    const functions = question.functions.map(({ name, wish }) => this.#about(name, wish));
    const { marked } = partitions;
    const known = question.process === process ? question.changeCount : 0;
    // A node asks itself only for rows.
    const changed = question.asker === self ? [] : marked.since(known);
    const marks = changed.map((partition) => this.#markOf(partition));
    return { process, changeCount: marked.count, marks, time, functions };
  }

  #markOf(partition: PartitionId): SentMark {
    const mark = this.#runtime.partitions.replica(partition)?.reads.mark;
    if (mark === undefined) return [partition];
    return [partition, mark.term.number, mark.position, mark.committed, mark.durable];
  }

  #about(functionName: string, wish: RowsWish | undefined): FunctionAnswer | null {
    const code = this.#codes.of(functionName);
    if (code === "") return null;
    const sealed = this.#changes.sealed
      .keys()
      .map(splitEntityName)
      .flatMap((name) => (name.functionName === functionName ? name.key : []));
    const index = this.#indexes.of(functionName);
    const rows = wish && index && this.#withinSlice(this.#rows(index, wish));
    return rows ? { code, sealed, rows } : { code, sealed };
  }

  *#rows(index: FunctionIndex, wish: RowsWish): Generator<void, Rows | undefined> {
    const { self } = this.#runtime;
    const share = this.#shares.all.find(({ node }) => node === self);
    if (share === undefined || !this.#changes.isComplete) return undefined;
    yield* index.catchUp();
    const feed = index.feedOf(share.partitions);
    if (feed === undefined) return undefined;
    const isUndecided = yield* this.#open.altersRows(this.#changes.of(index.registered.name));
    const bytes = index.table.rowBytes;
    return { bytes, digest: share.digest!, isUndecided, ...feed.rowsFor(wish) };
  }

  /** Takes steps without a pause, and gives up if that takes long. A search here then finishes the work. */
  #withinSlice<T>(steps: Generator<void, T>): T | undefined {
    const { clock } = this.#runtime.platform;
    const untilAt = clock.now() + sliceMs;
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) return step.value;
      if (clock.now() > untilAt) return undefined;
    }
  }
}
