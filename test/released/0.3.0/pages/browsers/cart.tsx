// cart.tsx
import { client } from "./client.ts";
import { useLive } from "./use-live.ts";

export function Cart({ id }: { id: string }) {
  const cart = client.get("cart", id);
  const items = useLive(() => cart.watch("items"), [id]);
  useLive(() => client.events(), []); // shows this again when the connection is lost or back
  return (
    <>
      {!client.status().connected && <p>Offline</p>}
      <ul>
        {Object.entries(items ?? {}).map(([item, count]) => (
          <li key={item}>
            {count} × {item}
          </li>
        ))}
      </ul>
      <button onClick={() => void cart.add("tea")}>One more tea</button>
    </>
  );
}
