import Link from "next/link";
import type { ReactNode } from "react";
import "@/shop/style.css";

export default function ShopLayout({ children }: { children: ReactNode }) {
  return (
    <>
      <nav className="sections" aria-label="Shop">
        <Link href="/">Shows</Link>
        <Link href="/wallet">Wallet</Link>
      </nav>
      {children}
    </>
  );
}
