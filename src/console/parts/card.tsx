import type { ComponentChildren } from "preact";

/** One part of a page, under its heading. */
export function Card(props: { readonly title: string; readonly children: ComponentChildren }) {
  return (
    <section class="card">
      <h2>{props.title}</h2>
      {props.children}
    </section>
  );
}
