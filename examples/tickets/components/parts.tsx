/** Small components that several pages use. */
"use client";
import { explain } from "@/lib/explain";
import { useConnection } from "@/lib/live";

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
