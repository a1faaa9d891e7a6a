import { redirect } from "next/navigation";
import { Wallet } from "@/components/wallet";
import { serverClient } from "@/lib/server";
import { currentUser } from "@/lib/session";

export const metadata = { title: "Wallet" };

export default async function WalletPage() {
  const user = (await currentUser()) ?? redirect("/sign-in");
  const client = await serverClient();
  return <Wallet user={user} initial={await client.get("wallet", user).contents()} />;
}
