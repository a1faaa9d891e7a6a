/** A first-in, first-out list from which any item can be removed in constant time. */

/** The place of an item in its list. */
export class Link<T> {
  readonly item: T;
  previous: Link<T> | undefined = undefined;
  next: Link<T> | undefined = undefined;

  constructor(item: T) {
    this.item = item;
  }
}

export class LinkedList<T> {
  #first: Link<T> | undefined = undefined;
  #last: Link<T> | undefined = undefined;
  length = 0;

  get first(): T | undefined {
    return this.#first?.item;
  }

  push(item: T): Link<T> {
    const link = new Link(item);
    this.#append(link);
    return link;
  }

  shift(): T | undefined {
    const link = this.#first;
    if (link !== undefined) this.remove(link);
    return link?.item;
  }

  /** Moves the first item to the end, and returns it. */
  rotate(): T | undefined {
    const link = this.#first;
    if (link === undefined || this.length === 1) return link?.item;
    this.remove(link);
    this.#append(link);
    return link.item;
  }

  /** Removes an item, which must be in this list. */
  remove(link: Link<T>): void {
    const { previous, next } = link;
    if (previous === undefined) this.#first = next;
    else previous.next = next;
    if (next === undefined) this.#last = previous;
    else next.previous = previous;
    link.previous = link.next = undefined;
    this.length -= 1;
  }

  #append(link: Link<T>): void {
    link.previous = this.#last;
    if (this.#last === undefined) this.#first = link;
    else this.#last.next = link;
    this.#last = link;
    this.length += 1;
  }
}
