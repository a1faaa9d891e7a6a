/** Small components that several pages use. */
"use client";
import type { CSSProperties } from "react";
import { explain } from "@/lib/explain";
import { useConnection } from "@/lib/live";
import type { About } from "@/server/show";

export function Connection() {
  const { status } = useConnection();
  return (
    <p className="connection" role="status" data-status={status}>
      {status === "offline" && "Offline. What you see may be out of date."}
    </p>
  );
}

/** Shows the error of a call or watch, if it has one. */
export function Problem({ error, retry }: { error?: Error | undefined; retry?: () => void }) {
  if (!error) return null;
  return (
    <p role="alert">
      {explain(error)}{" "}
      {retry && (
        <button className="link" onClick={retry}>
          Try again
        </button>
      )}
    </p>
  );
}

export function Poster({ at, hue }: About) {
  // The language and the zone are fixed, so that the server and the browser write the same text.
  const month = new Date(at).toLocaleString("en-US", { month: "short", timeZone: "UTC" });
  return (
    <div className="poster" style={{ "--hue": hue } as CSSProperties}>
      <p>
        {month} <b>{new Date(at).getUTCDate()}</b>
      </p>
    </div>
  );
}
