import { ShowList } from "@/components/show-list";
import { serverClient } from "@/lib/server";

export default async function Home() {
  const client = await serverClient();
  return <ShowList initial={await client.get("catalog", "all").shows({ search: "" })} />;
}
