/**
 * Writes lines into a cluster, a few batches at a time, and counts the results. Temporary failures
 * are retried, which never writes a key twice.
 */
import { LatticeError } from "latticework";
import { whileAlive, type Silence } from "../operate/while-alive.ts";
import { Patience, type Cluster } from "./cluster.ts";

/** The answer of `/admin/import` and `/admin/restore`. */
export interface Answer {
  readonly time: string;
  readonly written: number;
  readonly same: number;
  readonly later: readonly number[];
  readonly failed: readonly Failure[];
  readonly warnings?: readonly { readonly message: string; readonly lines: readonly number[] }[];
}

interface Failure extends Problem {
  readonly line: number;
  readonly retryable: boolean;
  /** Whether the line may have been written in spite of the error. */
  readonly indeterminate?: boolean;
}

export interface Problem {
  readonly code: string;
  readonly message: string;
  /** All that is wrong with a line that the command itself has rejected. `message` is the first. */
  readonly remarks?: readonly Remark[];
}

/** What is wrong or doubtful about a line. */
export interface Remark {
  readonly message: string;
  /**
   * Remarks with the same topic count as one cause, which the first of them describes. A file has only
   * a few topics for each of its columns.
   */
  readonly topic?: string;
}

export interface Line {
  readonly number: number;
  readonly text: string;
  /** The text in the file, if `text` was converted from it. */
  readonly original?: string;
}

export interface LineWriterOptions {
  readonly cluster: Cluster;
  /** The part of the request URL after `/admin/`, including its query parameters. */
  readonly page: string;
  /**
   * Called for each line that was not written. `problem` is `undefined` if the key has a newer
   * change.
   */
  readonly refused: (line: Line, problem: Problem | undefined) => void;
  /** Called with warnings about a line, which do not keep it from being written. */
  readonly warned?: (line: Line, remarks: readonly Remark[]) => void;
  /** Whether lines whose unique values are taken are retried at the end, when those may be free. */
  readonly retriesTaken?: boolean;
}

/** The lines of one request. */
interface Attempt {
  readonly lines: readonly Line[];
  /**
   * Whether an earlier attempt may have written these lines. A key that already has its line's state
   * then counts as written.
   */
  readonly mayBeWritten: boolean;
}

/** A line with a unique value that another key holds. */
interface Blocked {
  readonly line: Line;
  readonly problem: Problem;
}

/** The most characters of blocked lines that are kept for a retry. */
const blockedLengthMax = 64 * 1024 * 1024;
/** A round may unblock only one line, so without a limit the work could be quadratic. */
const retryRoundsMax = 100;
const batchesAtOnce = 4;
/**
 * A batch with a line of more characters than this waits until all earlier batches have finished.
 * This limits memory use on the nodes.
 */
const longLineLength = 16 * 1024 * 1024;
/** A batch that is sent again starts its large tables over, so a slow node is waited for. */
const silence: Silence = { msMax: 60_000, advice: ": start it again, or name another (--node)" };

export class LineWriter {
  written = 0;
  /** The number of keys that were already up to date. */
  same = 0;
  readonly #options: LineWriterOptions;
  readonly #underWay = new Set<Promise<void>>();
  #failure: Error | undefined;
  /** The blocked lines of each batch. */
  readonly #blocked: Blocked[][] = [];
  #blockedLength = 0;

  constructor(options: LineWriterOptions) {
    this.#options = options;
  }

  /**
   * Starts to write a batch, after waiting until few enough are in flight.
   * @throws LatticeError once the cluster has been unreachable for a minute
   */
  async write(lines: readonly Line[]): Promise<void> {
    const atOnce = lines.some(({ text }) => text.length > longLineLength) ? 1 : batchesAtOnce;
    while (this.#underWay.size >= atOnce) await Promise.race(this.#underWay);
    this.#check();
    if (lines.length === 0) return;
    const batch: Promise<void> = this.#send(lines)
      .catch((error: unknown) => {
        this.#failure ??= error as Error;
      })
      .finally(() => this.#underWay.delete(batch));
    this.#underWay.add(batch);
  }

  /** Resolves when everything is written. */
  async end(): Promise<void> {
    await this.#drain();
    let writtenBefore = 0;
    for (let round = 0; round < retryRoundsMax && this.written > writtenBefore; round += 1) {
      writtenBefore = this.written;
      this.#blockedLength = 0;
      for (const batch of this.#blocked.splice(0)) await this.write(batch.map(({ line }) => line));
      await this.#drain();
    }
    for (const { line, problem } of this.#blocked.splice(0).flat())
      this.#options.refused(line, problem);
    await this.#options.cluster.whenSaved();
  }

  async #drain(): Promise<void> {
    await Promise.all(this.#underWay);
    this.#check();
  }

  #check(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Sends a batch, and repeats the lines that fail temporarily until none has got through for a minute. */
  async #send(lines: readonly Line[]): Promise<void> {
    const { cluster, page, refused } = this.#options;
    const length = lines.reduce((sum, { text }) => sum + text.length, 0);
    const attempts: Attempt[] = [{ lines, mayBeWritten: false }];
    // The minute begins at the first failure, because a slow node may take longer for one request.
    let patience: Patience | undefined;
    const pauseAfter = (error: unknown): Promise<void> =>
      (patience ??= Patience.forLength(cluster, length)).after(error);
    for (let attempt; (attempt = attempts.shift()) !== undefined;) {
      const { lines: sent, mayBeWritten } = attempt;
      let answer: Answer;
      try {
        const body = sent.map(({ text }) => text).join("\n");
        const to = cluster.next();
        answer = await whileAlive(to, silence, (signal) => to.send<Answer>(page, body, signal));
      } catch (error) {
        await pauseAfter(error);
        attempts.push(attempt);
        continue;
      }
      const lineAt = (place: number): Line => sent[place - 1]!;
      this.#count(answer, lineAt, mayBeWritten);
      const again = answer.failed.filter(({ retryable }) => retryable);
      if (again.length < sent.length) patience?.renew();
      const [first] = again;
      if (first === undefined) continue;
      const isOver = await pauseAfter(new LatticeError("unavailable", first.message)).then(
        () => false,
        () => true,
      );
      const groups = Map.groupBy(
        again,
        (failure) => mayBeWritten || failure.indeterminate === true,
      );
      for (const [isUnsure, failures] of groups) {
        if (isOver) for (const one of failures) refused(lineAt(one.line), givenUp(one, isUnsure));
        else
          attempts.push({
            lines: failures.map(({ line }) => lineAt(line)),
            mayBeWritten: isUnsure,
          });
      }
    }
  }

  /** Counts and reports the lines whose outcome is final. */
  #count(answer: Answer, lineAt: (place: number) => Line, mayBeWritten: boolean): void {
    const { refused, warned } = this.#options;
    this.written += answer.written;
    if (mayBeWritten) this.written += answer.same;
    else this.same += answer.same;
    for (const { message, lines } of answer.warnings ?? [])
      for (const place of lines) warned?.(lineAt(place), [{ message }]);
    for (const place of answer.later) refused(lineAt(place), undefined);
    const blocked: Blocked[] = [];
    for (const problem of answer.failed) {
      const line = lineAt(problem.line);
      if (this.#mayWait(problem)) {
        blocked.push({ line, problem });
        this.#blockedLength += line.text.length;
      } else if (!problem.retryable) refused(line, problem);
    }
    if (blocked.length > 0) this.#blocked.push(blocked);
  }

  #mayWait({ code }: Problem): boolean {
    const { retriesTaken = false } = this.#options;
    return retriesTaken && code === "already_exists" && this.#blockedLength < blockedLengthMax;
  }
}

/** Describes a line whose temporary failure has outlasted the retries. */
function givenUp({ code, message }: Problem, mayBeWritten: boolean): Problem {
  const cause = "a node was slow or the key was unavailable for a minute";
  const outcome = mayBeWritten ? "may not have been written" : "was not written";
  return { code, message: `${cause}, so the line ${outcome} (${message})` };
}
