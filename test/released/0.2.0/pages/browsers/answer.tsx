// answer.tsx
import { useEffect, useState } from "react";
import { client } from "./client.ts";
import { useLive } from "./use-live.ts";

export function Answer({ chatId, id }: { chatId: string; id: string }) {
  const saved = useLive(() => client.get("chat", chatId).watch("answer", id), [chatId, id]);
  return saved === undefined ? <Draft key={id} chatId={chatId} id={id} /> : <p>{saved}</p>;
}

function Draft({ chatId, id }: { chatId: string; id: string }) {
  const chat = client.get("chat", chatId);
  const [text, setText] = useState("");
  useEffect(() => {
    const unmounted = new AbortController();
    const follow = async (): Promise<void> => {
      for await (const { type, data } of chat.with({ signal: unmounted.signal }).events()) {
        if (type === "gap") return follow(); // read again from the oldest event
        if (type === "begun" && data === id) setText("");
        if (type === "part" && data.id === id) setText((before) => before + data.text);
      }
    };
    follow().catch((error: unknown) => unmounted.signal.aborted || setText(String(error)));
    return () => unmounted.abort();
  }, [chatId, id]);
  return (
    <>
      <p>{text}</p>
      <button onClick={() => void chat.stop(id)}>Stop</button>
    </>
  );
}
