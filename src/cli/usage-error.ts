/** An argument, an option or a file that the command line cannot use. */
export class UsageError extends Error {
  override readonly name = "UsageError";
  /** The arguments of a command to suggest to the user, if any. */
  readonly next: readonly string[] | undefined;

  constructor(message: string, next?: readonly string[]) {
    super(message);
    this.next = next;
  }
}
