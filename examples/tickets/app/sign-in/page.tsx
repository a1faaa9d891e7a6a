import Link from "next/link";
import { SignInForm } from "@/components/account";

export const metadata = { title: "Sign in" };

type Props = { searchParams: Promise<{ next?: string; new?: string }> };

export default async function SignIn({ searchParams }: Props) {
  const query = await searchParams;
  const isNew = query.new !== undefined;
  // Only a path is accepted, so that a link cannot send users on to another site.
  const next = /^(\/[\w%.~-]+)+$/.exec(query.next ?? "")?.[0] ?? "/";
  return (
    <section className="card stack narrow">
      <h1>{isNew ? "Sign up" : "Sign in"}</h1>
      <SignInForm key={String(isNew)} isNew={isNew} next={next} />
      <Link href={`/sign-in?${isNew ? "" : "new&"}next=${encodeURIComponent(next)}`}>
        {isNew ? "I already have an account" : "Create an account"}
      </Link>
    </section>
  );
}
