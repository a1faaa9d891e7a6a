"use client";

export default function Failure() {
  return (
    <section className="card stack narrow">
      <h1>Short intermission</h1>
      <p role="alert">The shop could not show this page.</p>
      <button className="button" onClick={() => location.reload()}>
        Try again
      </button>
    </section>
  );
}
