/** The events of a web page that concern its connection. Outside a browser, none occurs. */

/** The parts of `window` that are used, as the types of Node.js lack that global. */
declare const window:
  (EventTarget & { readonly BroadcastChannel?: typeof BroadcastChannel }) | undefined;

const page = (): Partial<NonNullable<typeof window>> => (typeof window === "object" ? window : {});

/** Calls `run` for each such event of the page, until the returned function is called. */
export function onPage(type: "online" | "offline" | "focus", run: () => void): () => void {
  page().addEventListener?.(type, run);
  return () => page().removeEventListener?.(type, run);
}

/** Opens a channel on which the tabs of a site tell each other their users. */
export function openTabs(
  heard: (user: unknown) => void,
): { postMessage(user: unknown): void; close(): void } | undefined {
  const Channel = page().BroadcastChannel;
  const channel = Channel && new Channel("latticework-user");
  if (channel) channel.onmessage = (event) => heard((event as MessageEvent).data);
  return channel;
}
