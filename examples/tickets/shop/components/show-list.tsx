/** The shows: rendered on the server, then live, searched, and loaded a page at a time. */
"use client";
import type { Page } from "latticework";
import Link from "next/link";
import { useState } from "react";
import { Problem } from "@/components/parts";
import { usePages } from "@/lib/live";
import { Poster } from "@/shop/components/poster";
import type { About } from "@/shop/show";

type Shows = Page<{ key: string; result: About & { freeCount: number } }>;

export function ShowList({ initial }: { initial: Shows }) {
  const [search, setSearch] = useState("");
  const shows = usePages(
    (client, cursor) => client.get("catalog", "all").watch("shows", { search, cursor }),
    { initial, keepPrevious: true },
  );
  return (
    <>
      <header className="intro">
        <div>
          <h1>What’s on</h1>
          <p className="muted">
            Small halls, great nights. Pick your seat before someone else does.
          </p>
        </div>
        <input
          type="search"
          aria-label="Search shows and venues"
          placeholder="Search shows and venues"
          maxLength={60}
          onChange={({ target }) => setSearch(target.value)}
        />
      </header>
      <Problem {...shows} />
      <ul className="shows">
        {shows.items.map(({ key, result: show }) => (
          <li key={key}>
            <Link className="card" href={`/shows/${key}`}>
              <Poster {...show} />
              <div>
                <h2>{show.title}</h2>
                <p className="muted">{show.venue}</p>
                <p className="row">
                  <b>${show.price}</b>
                  <span className="badge">
                    {show.freeCount ? `${show.freeCount} left` : "Sold out"}
                  </span>
                </p>
              </div>
            </Link>
          </li>
        ))}
      </ul>
      <p className="empty" role="status">
        {shows.value?.items.length === 0 && "No shows found."}
      </p>
      {shows.hasMore && (
        <button className="button" onClick={shows.loadMore}>
          More shows
        </button>
      )}
    </>
  );
}
