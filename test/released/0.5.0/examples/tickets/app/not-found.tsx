import Link from "next/link";

export default function NotFound() {
  return (
    <section className="card stack narrow">
      <h1>Nothing is playing here</h1>
      <Link className="button" href="/">
        See all shows
      </Link>
    </section>
  );
}
