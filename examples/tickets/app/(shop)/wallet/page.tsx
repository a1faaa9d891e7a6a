import { redirect } from "next/navigation";
import { serverClient } from "@/lib/server";
import { currentUser } from "@/lib/session";
import { Wallet } from "@/shop/components/wallet";

export const metadata = { title: "Wallet" };

export default async function WalletPage() {
  const user = (await currentUser()) ?? redirect("/sign-in?next=/wallet");
  const client = await serverClient();
  return <Wallet user={user} initial={await client.get("wallet", user).contents()} />;
}
