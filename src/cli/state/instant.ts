/** Reads an export at one instant if that can be had, and otherwise notes why not. */
import { LatticeError } from "latticework";
import { counted } from "../../views/wording.ts";
import { exitCodes, type ExitCode } from "../exit-codes.ts";
import type { Terminal } from "../terminal.ts";
import { copyOut, type Copying } from "./copy-out.ts";
import { CutLost, holding, takeCut, tellAbsent, type Cut } from "./cut.ts";
import type { Fallback } from "./read-cluster.ts";

/** The fields of an export's result that say what time it shows. */
type Shown =
  | { readonly at: string }
  | { readonly noInstant: string; readonly missedPartitions?: readonly number[] };

export class Instant implements Fallback {
  readonly #mayBeginAgain: boolean;
  readonly #missed: number[] = [];
  #cut: Cut | undefined;
  #problem: string | undefined;

  /** @param mayBeginAgain whether the loss of the cut throws `CutLost` */
  constructor({ mayBeginAgain = false, isResumed = false }) {
    this.#mayBeginAgain = mayBeginAgain;
    if (isResumed) this.#problem = "it was resumed";
  }

  /** Writes out the wanted keys, and returns their number. */
  async copyOut(copying: Copying): Promise<number> {
    const { cluster, wanted } = copying;
    try {
      if (this.#problem === undefined) this.#cut = await takeCut(cluster);
    } catch (error) {
      if (!(error instanceof LatticeError && error.retryable)) throw error;
      this.#problem = error.message;
    }
    const cut = this.#cut;
    const read = (): Promise<number> =>
      copyOut({ ...copying, wanted: { ...wanted, cut, fallback: this } });
    return cut === undefined ? read() : holding(cluster, cut, read);
  }

  get hasMissed(): boolean {
    return this.#missed.length > 0;
  }

  cutLost(error: LatticeError): void {
    if (error instanceof CutLost && this.#mayBeginAgain) throw error;
    this.#problem ??= error.message;
  }

  missed(partition: number): void {
    this.#missed.push(partition);
  }

  get shown(): Shown {
    if (this.#problem === undefined) return { at: this.#cut!.at };
    const missedPartitions = this.#missed.toSorted((a, b) => a - b);
    return { noInstant: this.#problem, ...(this.hasMissed && { missedPartitions }) };
  }

  /** Says whether the export lacks an instant, and returns the exit code, which tells scripts of that. */
  tell(terminal: Terminal): ExitCode {
    tellAbsent(this.#cut ?? {}, terminal);
    if (this.#problem === undefined) return exitCodes.ok;
    const cross = terminal.paint("red", "✖");
    terminal.comment(
      `${cross} The export does not show one instant, so what moved between keys may be missing or counted twice: ${this.#problem}`,
    );
    if (this.hasMissed) {
      const partitions = counted(this.#missed.length, "partition");
      terminal.comment(
        `${cross} The export lacks the keys of ${partitions} that could not be read.`,
      );
    }
    return exitCodes.failed;
  }
}
