/** Holds rows back while their meaning depends on the rest of their file. */
import { UsageError } from "../../usage-error.ts";
import { Spool } from "./spool.ts";

export interface Rows<R> {
  readonly rows: readonly R[];
  readonly bytesRead: number;
  /** Precedes the progress while the file is only being read. */
  readonly label?: string;
}

/** Something about a file that any of its rows may answer. */
export interface Question<R> {
  /** What the question is about, in the plural. */
  readonly subject: string;
  /** The flags that answer it. */
  readonly flags: string;
  /** Whether any row so far depends on the answer. */
  readonly isInDoubt: boolean;
  add(rows: readonly R[]): void;
}

/**
 * Passes rows on as they come, up to the first that can be read in two ways. From there on they wait
 * for the end of the file, and empty batches report the progress.
 * @typeParam R JSON data
 */
export async function* onceSettled<R>(
  source: AsyncIterable<Rows<R>>,
  question: Question<R>,
): AsyncGenerator<Rows<R>> {
  const { subject, flags } = question;
  const noRoom = ({ message }: Error): never => {
    throw new UsageError(
      `the rows cannot be set aside while their ${subject} are checked (${message}): add ${flags} or point TMPDIR to a folder with room`,
    );
  };
  const waiting = new Spool<Rows<R>>();
  try {
    for await (const batch of source) {
      question.add(batch.rows);
      if (question.isInDoubt) {
        await waiting.add(batch).catch(noRoom);
        yield { rows: [], bytesRead: batch.bytesRead, label: `checking ${subject}  ` };
      } else yield batch;
    }
    yield* waiting.items();
  } finally {
    await waiting.close();
  }
}
