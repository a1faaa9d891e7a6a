import type { CSSProperties } from "react";
import type { About } from "@/shop/show";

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
