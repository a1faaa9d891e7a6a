import { redirect } from "next/navigation";
import { SignOutForms } from "@/components/account";
import { currentSession } from "@/lib/session";

export const metadata = { title: "Account" };

export default async function Account() {
  const { user } = (await currentSession()) ?? redirect("/sign-in?next=/account");
  return (
    <section className="card stack narrow">
      <h1>{user.name}</h1>
      <p className="muted">{user.email}</p>
      <SignOutForms />
    </section>
  );
}
