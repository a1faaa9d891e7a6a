/** The live seating plan and the basket. Their calls go from the browser straight to the nodes. */
"use client";
import Link from "next/link";
import { useEffect, useState } from "react";
import { Problem } from "@/components/parts";
import { useCall, useWatch } from "@/lib/live";
import { holdMinutes, holdsMax, seatNames } from "@/shop/hall";
import type { SeatView } from "@/shop/show";

const labels = { free: "free", taken: "taken", held: "held", paid: "paid", sold: "yours" };

type Props = { id: string; price: number; isSignedIn: boolean; initial: Record<string, SeatView> };

export function Seats({ id, price, isSignedIn, initial }: Props) {
  const seats = useWatch((client) => client.get("show", id).watch("seats"), { initial });
  const statusOf = (seat: string) => seats.value?.[seat]?.status ?? "free";
  const all = (status: string) => seatNames.filter((seat) => statusOf(seat) === status);
  const held = all("held");
  const toggle = useCall((client, seat: string) => {
    const show = client.get("show", id);
    return held.includes(seat) ? show.release(seat) : show.hold(seat);
  });
  const buy = useCall((client) => client.get("show", id).buy(held));
  if (seats.error) return <Problem {...seats} />;

  return (
    <div className="columns">
      <section className="card stack" aria-label="Seats">
        <p className="stage">Stage</p>
        <div className="seats" aria-busy={toggle.isPending || undefined}>
          {seatNames.map((seat) => (
            <button
              key={seat}
              className={statusOf(seat)}
              aria-label={`${seat}, ${labels[statusOf(seat)]}`}
              aria-pressed={held.includes(seat)}
              disabled={!isSignedIn}
              onClick={() => {
                buy.reset();
                void toggle.call(seat);
              }}
            >
              {seat}
            </button>
          ))}
        </div>
        <p className="legend" aria-hidden>
          {(["free", "taken", "held", "sold"] as const).map((status) => (
            <span key={status}>
              <i className={status} /> {labels[status]}
            </span>
          ))}
        </p>
        <Problem {...toggle} />
      </section>

      <section className="card stack">
        <h2>Your seats</h2>
        {held.map((seat) => (
          <p key={seat} className="row">
            <b>Seat {seat}</b> <Countdown until={seats.value?.[seat]?.until ?? 0} />
          </p>
        ))}
        {held.length > 0 ? (
          <button className="button" disabled={buy.isPending} onClick={() => void buy.call()}>
            Pay ${held.length * price}
          </button>
        ) : (
          <p className="muted">
            Choose up to {holdsMax} seats. We hold each for {holdMinutes} minutes.
          </p>
        )}
        {!isSignedIn && (
          <Link className="button" href={`/sign-in?next=/shows/${id}`}>
            Sign in to choose
          </Link>
        )}
        <Problem {...buy} />
        <p role="status">
          {all("paid").length > 0
            ? "Paid. Issuing your ticket…"
            : all("sold").length > 0 && (
                <>
                  You have {all("sold").join(", ")}. <Link href="/wallet">See your tickets</Link>
                </>
              )}
        </p>
      </section>
    </div>
  );
}

/** The server renders no time, because the browser's would differ. */
function Countdown({ until }: { until: number }) {
  const [left, setLeft] = useState("");
  useEffect(() => {
    const tick = () =>
      setLeft(new Date(Math.max(0, until - Date.now())).toISOString().slice(14, 19));
    const timer = setInterval(tick, 1_000);
    tick();
    return () => clearInterval(timer);
  }, [until]);
  return (
    <span className="badge" role="timer">
      held {left && `for ${left}`}
    </span>
  );
}
