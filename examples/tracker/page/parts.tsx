/** Small components that several screens use. */
import { LatticeError } from "latticework/client";

export type Profile = { username: string; name: string };

export function Avatar({ username, name }: Profile) {
  const hue = Array.from(username).reduce((sum, char) => (sum * 37 + char.charCodeAt(0)) % 360, 0);
  return (
    <span className="avatar" style={{ background: `oklch(0.5 0.12 ${hue})` }} aria-hidden>
      {Array.from(name)[0]}
    </span>
  );
}

/** Explains an error to the user. Its own message names keys and nodes, and is for developers. */
export function messageOf(error: Error): string {
  if (!(error instanceof LatticeError)) return error.message;
  if (error.code === "permission_denied") return "You are not a member of this team.";
  if (error.code === "not_found") return "This does not exist.";
  if (error.indeterminate) return "The server did not answer. Your change may have been saved.";
  if (error.retryable) return "The server cannot be reached. Try again.";
  return error.reason ?? error.message;
}

/** Stands in for a watch that has no value, because it is loading or has failed. */
export function Placeholder({
  title,
  error,
  retry,
}: {
  /** The heading of an error that fills the screen. */
  title?: string;
  error?: Error | undefined;
  retry: () => void;
}) {
  if (!error) return <p className="notice loading">Loading…</p>;
  return (
    <div className="notice">
      {title && <h1>{title}</h1>}
      <p role="alert">{messageOf(error)}</p>
      <button onClick={retry}>Try again</button>
    </div>
  );
}

export function ShowOlder(pages: {
  hasMore: boolean;
  isLoadingMore: boolean;
  loadMore: () => void;
}) {
  if (!pages.hasMore) return null;
  return (
    <button className="more" onClick={pages.loadMore}>
      {pages.isLoadingMore ? "Loading…" : "Show older"}
    </button>
  );
}
