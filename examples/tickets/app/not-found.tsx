import Link from "next/link";

export default function NotFound() {
  return (
    <section className="card stack narrow">
      <h1>There is no such page</h1>
      <Link className="button" href="/">
        Go to the home page
      </Link>
    </section>
  );
}
