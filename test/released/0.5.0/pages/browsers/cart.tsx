// cart.tsx
import { useCall, useConnection, useWatch } from "./hooks.ts";

export function Cart({ id }: { id: string }) {
  const { status } = useConnection();
  const items = useWatch((client) => client.get("cart", id).watch("items"));
  const add = useCall((client, item: string) => client.get("cart", id).add(item), {
    optimistic: (guess, item) =>
      guess.update(
        (client) => client.get("cart", id).watch("items"),
        (counts) => ({ ...counts, [item]: (counts[item] ?? 0) + 1 }),
      ),
  });
  if (items.error) return <button onClick={items.retry}>Try again</button>;
  return (
    <>
      {status === "offline" && <p>Offline</p>}
      {add.error && <p role="alert">{add.error.reason ?? "Please try again."}</p>}
      {Object.entries(items.value ?? {}).map(([item, count]) => (
        <p key={item}>
          {count} × {item}
        </p>
      ))}
      <button onClick={() => add.call("tea")}>One more tea</button>
    </>
  );
}
