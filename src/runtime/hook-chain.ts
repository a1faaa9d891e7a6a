/**
 * The hooks of one kind that run for every call, joined into one function.
 *
 * A loop calls all hooks from one place, where V8 can inline none of them. Most hooks only find that
 * they have nothing to do, so these calls took a tenth of a counter's time. The joined function is
 * therefore generated, with one call for each hook, as webpack's `tapable` does it.
 */

/** A hook has at most three parameters. */
type AnyHook = (a: never, b: never, c: never) => unknown;

/** Whether all hooks run, or only those up to the first that returns something. */
type Extent = "all" | "until an answer";

export class HookChain<Hook extends AnyHook> {
  /** Calls the hooks in their order. */
  run: Hook;
  readonly #name: string;
  readonly #extent: Extent;
  readonly #hooks: Hook[] = [];

  /** @param name an identifier that no other kind has, because V8 shares code of equal text */
  constructor(name: string, extent: Extent = "all") {
    this.#name = name;
    this.#extent = extent;
    this.run = this.#join();
  }

  [Symbol.iterator](): Iterator<Hook> {
    return this.#hooks.values();
  }

  push(...hooks: Hook[]): void {
    this.#hooks.push(...hooks);
    this.run = this.#join();
  }

  unshift(hook: Hook): void {
    this.#hooks.unshift(hook);
    this.run = this.#join();
  }

  #join(): Hook {
    const names = this.#hooks.map((_, index) => `${this.#name}${index}`);
    const calls = [...names.map((name) => `${name}(a, b, c)`), "undefined"];
    const source = `return (a, b, c) => (${calls.join(this.#extent === "all" ? ", " : " ?? ")});`;
    try {
      // eslint-disable-next-line @typescript-eslint/no-implied-eval -- the text holds only the names above
      return (new Function(...names, source) as (...hooks: Hook[]) => Hook)(...this.#hooks);
    } catch {
      // The process may forbid generated code: `--disallow-code-generation-from-strings`.
      return this.#loop as Hook;
    }
  }

  readonly #loop: AnyHook = (a, b, c) => {
    for (const hook of this.#hooks) {
      const answer = hook(a, b, c);
      if (answer !== undefined && this.#extent !== "all") return answer;
    }
    return undefined;
  };
}
