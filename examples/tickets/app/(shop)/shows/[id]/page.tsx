import { notFound } from "next/navigation";
import { serverClient } from "@/lib/server";
import { currentUser } from "@/lib/session";
import { Poster } from "@/shop/components/poster";
import { Seats } from "@/shop/components/seats";

export const metadata = { title: "Choose seats" };

export default async function Show({ params }: { params: Promise<{ id: string }> }) {
  const { id } = await params;
  const show = (await serverClient()).get("show", id);
  const [about, seats, user] = await Promise.all([show.summary(), show.seats(), currentUser()]);
  if (about.title === "") notFound();
  return (
    <>
      <header className="billing">
        <Poster {...about} />
        <div>
          <h1>{about.title}</h1>
          <p className="muted">
            {about.venue} · ${about.price} a seat
          </p>
        </div>
      </header>
      <Seats id={id} price={about.price} isSignedIn={user !== null} initial={seats} />
    </>
  );
}
