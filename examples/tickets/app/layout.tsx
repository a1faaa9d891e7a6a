import Link from "next/link";
import type { ReactNode } from "react";
import { UserLink } from "@/components/account";
import { Connection } from "@/components/parts";
import { Live } from "@/lib/live";
import { nodes } from "@/lib/nodes";
import { currentSession } from "@/lib/session";
import "./style.css";

export const metadata = { title: { default: "Tickets", template: "%s · Tickets" } };

export default async function Layout({ children }: { children: ReactNode }) {
  const user = (await currentSession())?.user;
  return (
    <html lang="en">
      <body>
        <Live nodes={nodes} user={user?.id ?? null}>
          <Connection />
          <nav>
            <Link className="brand" href="/">
              Tickets
            </Link>
            {user ? (
              <UserLink name={user.name} />
            ) : (
              <Link className="button" href="/sign-in">
                Sign in
              </Link>
            )}
          </nav>
          <main>{children}</main>
        </Live>
      </body>
    </html>
  );
}
