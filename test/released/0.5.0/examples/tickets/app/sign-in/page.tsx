import { signIn } from "@/app/actions";
import { Form } from "@/components/form";

export const metadata = { title: "Sign in" };

export default async function SignIn(props: { searchParams: Promise<{ show?: string }> }) {
  const { show = "" } = await props.searchParams;
  return (
    <section className="card stack narrow">
      <h1>Sign in</h1>
      <p className="muted">
        <b className="badge">Demo</b> There are no passwords, so anyone can sign in as anyone. A new
        name gets $100 of play money.
      </p>
      <Form action={signIn} button="Continue">
        <input type="hidden" name="show" value={show} />
        <label>
          Your name <input name="name" required autoComplete="username" autoCapitalize="none" />
        </label>
      </Form>
    </section>
  );
}
