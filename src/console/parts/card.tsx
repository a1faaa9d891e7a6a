import type { ComponentChildren } from "preact";

/** A section of a page, with a heading. */
export function Card(props: { readonly title: string; readonly children: ComponentChildren }) {
  return (
    <section class="card">
      <h2>{props.title}</h2>
      {props.children}
    </section>
  );
}
