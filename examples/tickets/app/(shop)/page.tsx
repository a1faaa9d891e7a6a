import { serverClient } from "@/lib/server";
import { ShowList } from "@/shop/components/show-list";

export default async function Home() {
  const client = await serverClient();
  return <ShowList initial={await client.get("catalog", "all").shows({ search: "" })} />;
}
