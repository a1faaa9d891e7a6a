import Link from "next/link";
import type { ReactNode } from "react";
import { signOut } from "@/app/actions";
import { Connection } from "@/components/parts";
import { Live } from "@/lib/live";
import { nodes } from "@/lib/server";
import { currentUser } from "@/lib/session";
import "./style.css";

export const metadata = { title: { default: "Tickets", template: "%s · Tickets" } };

export default async function Layout({ children }: { children: ReactNode }) {
  const user = await currentUser();
  return (
    <html lang="en">
      <body>
        <Live nodes={nodes} user={user}>
          <Connection />
          <nav>
            <Link className="brand" href="/">
              Tickets
            </Link>
            {user ? (
              <>
                <Link className="user" href="/wallet">{`${user}’s wallet`}</Link>
                <form action={signOut}>
                  <button className="link">Sign out</button>
                </form>
              </>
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
