// answer.tsx
import { useEffect, useState } from "react";
import { client } from "./client.ts";
import { useWatch } from "./hooks.ts";

export function Answer({ chatId, id }: { chatId: string; id: string }) {
  const saved = useWatch((client) => client.get("chat", chatId).watch("answer", id)).value;
  return saved === undefined ? <Draft key={id} chatId={chatId} id={id} /> : <p>{saved}</p>;
}

function Draft({ chatId, id }: { chatId: string; id: string }) {
  const chat = client.get("chat", chatId);
  const [text, setText] = useState("");
  useEffect(() => {
    const unmounted = new AbortController();
    const follow = async (): Promise<void> => {
      const output = chat.with({ signal: unmounted.signal }).events({ task: id });
      for await (const { type, data } of output) {
        if (type === "begun") setText("");
        else setText((before) => before + (type === "gap" ? "…" : data));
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
