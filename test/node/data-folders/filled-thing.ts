/** The state of a `thing` after `fill(number)`, as an export shows it. */
export function filledThing(number: number) {
  return {
    counter: number + 0.5,
    most: number,
    least: -number,
    register: "größer",
    flag: true,
    tags: [`tag-${number}`],
    settings: { shelf: { size: number } },
    lines: { a: { b: number } },
    text: "reader",
  };
}
