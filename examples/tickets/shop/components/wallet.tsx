/** The user's money and tickets. A server action changes the balance, and the watch shows it. */
"use client";
import { Form } from "@/components/form";
import { Problem } from "@/components/parts";
import { useWatch } from "@/lib/live";
import { give } from "@/shop/actions";
import type { Contents } from "@/shop/wallet";

export function Wallet({ user, initial }: { user: string; initial: Contents }) {
  const wallet = useWatch((client) => client.get("wallet", user).watch("contents"), { initial });
  if (!wallet.value) return <Problem {...wallet} />;
  const { balance, tickets } = wallet.value;
  return (
    <>
      <header>
        <h1 aria-live="polite">{`You have $${balance}`}</h1>
        <p className="muted">It is play money, so spend it freely.</p>
      </header>
      <div className="columns">
        <section className="card stack">
          <h2>Your latest tickets</h2>
          {tickets.length === 0 && <p className="empty">No tickets yet.</p>}
          {tickets.map(({ title, seats, total, code }, index) => (
            <div key={index} className="ticket">
              <div>
                <h3>{title}</h3>
                <p>
                  {seats.join(", ")} · ${total}
                </p>
              </div>
              <code>{code ?? "Refunded"}</code>
            </div>
          ))}
        </section>
        <section className="card stack">
          <h2>Treat a friend</h2>
          <Form action={give} button="Send">
            <input type="hidden" name="from" value={user} />
            <label>
              Friend’s e-mail <input name="email" type="email" required />
            </label>
            <label>
              Dollars <input name="amount" type="number" min={1} required />
            </label>
          </Form>
        </section>
      </div>
    </>
  );
}
