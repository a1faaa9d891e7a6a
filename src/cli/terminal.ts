/**
 * The output of commands. Results go to standard output, so that other programs can read them;
 * comments, errors and advice go to standard error. With `--json` every result is one line of JSON, and
 * comments are withheld, unless they are needed to explain a failure.
 */
import { Writable } from "node:stream";
import { styleText } from "node:util";
import { pasteable } from "./pasteable.ts";

type Style = "bold" | "dim" | "green" | "red" | "yellow";

/** The ANSI sequence that moves the cursor to the top left and erases the screen. */
const clearScreen = "\u001B[H\u001B[J";
/** The ANSI sequence that returns the cursor to the start of its line and erases the line. */
const startOfLine = "\r\u001B[K";
/** How many withheld comments are kept. The last ones say why a command has failed. */
const withheldMax = 100;

export class Terminal {
  readonly isJson: boolean;
  /** Whether a progress line is showing, which must be erased before any other output. */
  #isBusy = false;
  /** The comments that `--json` has kept back. */
  readonly #withheld: string[] = [];
  #hasErred = false;

  constructor(isJson: boolean) {
    this.isJson = isJson;
  }

  /** Whether lines can be redrawn and the user can answer questions. */
  get isInteractive(): boolean {
    return !this.isJson && process.stderr.isTTY && process.stdin.isTTY;
  }

  /** Prints a result: `data` with `--json`, and otherwise `text()`. */
  result(data: unknown, text: () => string): void {
    this.#settle();
    process.stdout.write(`${this.isJson ? JSON.stringify(data) : text()}\n`);
  }

  /** Prints a result that replaces the previous one if the terminal is interactive. */
  refresh(data: unknown, text: () => string): void {
    if (this.isInteractive) process.stdout.write(clearScreen);
    this.result(data, text);
  }

  /** Shows or updates the progress line. Does nothing unless the terminal is interactive. */
  progress(text: string): void {
    if (!this.isInteractive) return;
    process.stderr.write(`${startOfLine}${text}`);
    this.#isBusy = true;
  }

  #settle(): void {
    if (this.#isBusy) process.stderr.write(startOfLine);
    this.#isBusy = false;
  }

  /** Asks the user a yes-or-no question. Returns false if the terminal is not interactive. */
  async confirm(question: string): Promise<boolean> {
    if (!this.isInteractive) return false;
    const { createInterface } = await import("node:readline/promises");
    const questions = createInterface({ input: process.stdin, output: process.stderr });
    const answer = await questions.question(`${question} Go on? (y/N) `);
    questions.close();
    return /^y(es)?$/i.test(answer.trim());
  }

  /** Prompts for input without echoing it. Returns "" if the terminal is not interactive. */
  async askSecretly(question: string): Promise<string> {
    if (!this.isInteractive) return "";
    const { createInterface } = await import("node:readline/promises");
    process.stderr.write(question);
    const output = new Writable({
      write: (_chunk, _encoding, done) => {
        done();
      },
    });
    const questions = createInterface({ input: process.stdin, output, terminal: true });
    const answer = await questions.question("");
    questions.close();
    process.stderr.write("\n");
    return answer.trim();
  }

  comment(text: string): void {
    this.#settle();
    if (!this.isJson) process.stderr.write(`${text}\n`);
    else if (this.#withheld.push(text) > withheldMax) this.#withheld.shift();
  }

  /** Prints the error that ends a command. */
  error(code: string, message: string): void {
    if (this.isJson) process.stderr.write(`${JSON.stringify({ error: { code, message } })}\n`);
    else this.comment(`${this.paint("red", "✖")} ${code}  ${message}`);
    this.#hasErred = true;
  }

  /**
   * Prints the withheld comments as the error of a command that has failed without printing one. So a
   * failure says as much with `--json` as without it.
   */
  explainFailure(code: string): void {
    if (!this.#hasErred && this.#withheld.length > 0) this.error(code, this.#withheld.join("\n"));
  }

  /** Says on standard error what a result does not show: `data` with `--json`, otherwise `text`. */
  caveat(data: unknown, text: string): void {
    if (this.isJson) process.stderr.write(`${JSON.stringify(data)}\n`);
    else this.comment(`${this.paint("yellow", "●")} ${text}`);
  }

  /**
   * Suggests the next command, ready to be pasted.
   * @param words the arguments after `latticework`, or a whole shell command
   * @param before a shell command that must run first
   */
  next(words: readonly string[] | string, before?: string): void {
    if (this.isJson) return;
    const command = typeof words === "string" ? words : pasteable(words);
    const whole = before === undefined ? command : `${before} && ${command}`;
    this.comment(`${this.paint("dim", "Next:")} ${whole}`);
  }

  /** Styles text for standard error, if that shows colours. */
  paint(style: Style, text: string): string {
    return !this.isJson && usesColours(process.stderr) ? styleText(style, text) : text;
  }
}

/** Whether a stream should be coloured, following https://no-color.org. */
function usesColours(stream: NodeJS.WriteStream): boolean {
  const { NO_COLOR: refused = "", TERM: terminal } = process.env;
  return stream.isTTY && refused === "" && terminal !== "dumb";
}
