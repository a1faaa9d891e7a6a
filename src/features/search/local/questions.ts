/**
 * Asks one node how far it has got. One question is under way at a time. Reads that arrive
 * meanwhile share the next one, because the answer to this one may be older than they are.
 */
import { noop } from "../../../model/empty.ts";
import type { NodeId, ProcessId } from "../../../model/ids.ts";
import type { Mark } from "../../../model/log-position.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { CodeIds } from "./code-ids.ts";
import { questionOperation, type Answer, type Rows, type RowsWish } from "./messages.ts";

/** How long an answer may take. A read may wait for two, and then goes to the primary. */
export const answerMsMax = 500;
/** How long a node that has not answered is asked nothing. It doubles each time, as on a slow link. */
const restMs = { min: 1_000, max: 64_000 };

/** What a primary has said about one function, at one moment. */
export interface Marks {
  /** The marks of the partitions that it served, by partition. */
  readonly all: readonly (Mark | undefined)[];
  /** The time by which it judged expiry. */
  readonly time: number;
  /** The keys whose queries waited for a transaction that prepares. */
  readonly sealed: readonly string[];
}

/** A part of a mirror, as questions see it. */
export interface RowTaker {
  wish(): RowsWish;
  take(rows: Rows | undefined, marks: Marks): void;
}

/** The reads of one function that wait for the same question. */
export class Readers {
  mirror: RowTaker | undefined = undefined;
  resolve: (marks: Marks | undefined) => void = noop;
  readonly marks = new Promise<Marks | undefined>((resolve) => (this.resolve = resolve));
}

export class Questions {
  readonly #runtime: Runtime;
  readonly #node: NodeId;
  readonly #codes: CodeIds;
  /** The readers that wait for the next question, by function. */
  #next = new Map<string, Readers>();
  #isAsking = false;
  #restsUntilAt = -Infinity;
  #restMs = restMs.min;
  #process: ProcessId = "";
  #changeCount = 0;
  /** Each answer that changes the marks makes a new array, because reads keep the one that they got. */
  #marks: Marks["all"] = [];

  constructor(runtime: Runtime, node: NodeId, codes: CodeIds) {
    this.#runtime = runtime;
    this.#node = node;
    this.#codes = codes;
  }

  get isAsking(): boolean {
    return this.#isAsking;
  }

  /** Whether the node has just failed to answer, and is not asked for a while. */
  get isResting(): boolean {
    return this.#runtime.platform.clock.now() < this.#restsUntilAt;
  }

  /** Resolves with `undefined` if the node does not answer, or runs other code for the function. */
  ask(functionName: string, mirror?: RowTaker): Promise<Marks | undefined> {
    let readers = this.#next.get(functionName);
    if (readers === undefined) this.#next.set(functionName, (readers = new Readers()));
    readers.mirror = mirror ?? readers.mirror;
    if (!this.#isAsking) this.#askSoon();
    return readers.marks;
  }

  /** Waits for the requests that have arrived together, so that they share the question. */
  #askSoon(): void {
    const { platform, defects } = this.#runtime;
    this.#isAsking = true;
    platform.timers.afterPoll(() => {
      const asked = this.#next;
      this.#next = new Map();
      void this.#ask(asked)
        .catch((error: unknown) => defects.note(error))
        .then(() => {
          for (const readers of asked.values()) readers.resolve(undefined);
          if (this.#next.size > 0) this.#askSoon();
          else this.#isAsking = false;
        });
    });
  }

  async #ask(asked: ReadonlyMap<string, Readers>): Promise<void> {
    if (this.isResting) return;
    const { requests, platform, self: asker } = this.#runtime;
    const functions = [...asked].map(([name, { mirror }]) =>
      mirror ? { name, wish: mirror.wish() } : { name },
    );
    const question = { asker, process: this.#process, changeCount: this.#changeCount, functions };
    requests.gather(this.#node);
    const answer = await requests
      .ask(this.#node, questionOperation, question, { timeoutMs: answerMsMax })
      .catch(noop);
    if (answer === undefined) {
      this.#restsUntilAt = platform.clock.now() + this.#restMs;
      this.#restMs = Math.min(restMs.max, 2 * this.#restMs);
      return;
    }
    this.#restMs = restMs.min;
    this.#takeMarks(answer);
    let at = 0;
    for (const [name, { mirror, resolve }] of asked) {
      const about = answer.functions[at++];
      const isSame = about?.code === this.#codes.of(name);
      const marks = { all: this.#marks, time: answer.time, sealed: about?.sealed ?? [] };
      mirror?.take(isSame ? about.rows : undefined, marks);
      if (isSame) resolve(marks);
    }
  }

  #takeMarks({ process, changeCount, marks }: Answer): void {
    if (process !== this.#process)
      this.#marks = new Array<undefined>(this.#runtime.routes.partitionCount).fill(undefined);
    this.#process = process;
    this.#changeCount = changeCount;
    if (marks.length === 0) return;
    const all = (this.#marks = this.#marks.slice());
    for (const sent of marks) {
      if (sent.length === 1) all[sent[0]] = undefined;
      else {
        const [partition, number, position, committed, durable] = sent;
        all[partition] = { term: { number, process }, position, committed, durable };
      }
    }
  }
}
