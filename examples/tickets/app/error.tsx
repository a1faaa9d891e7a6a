"use client";

export default function Failure() {
  return (
    <section className="card stack narrow">
      <h1>Something went wrong</h1>
      <p role="alert">This page could not be shown.</p>
      <button className="button" onClick={() => location.reload()}>
        Try again
      </button>
    </section>
  );
}
