/**
 * The console's sign-in form. It asks for the same token that clients pass as their `auth` option.
 */
import { switchToken, token } from "./requests.ts";

export function SignIn({ refusal }: { readonly refusal: string }) {
  return (
    <form
      class="card"
      onSubmit={(event) => {
        event.preventDefault();
        switchToken((new FormData(event.currentTarget).get("token") as string).trim());
      }}
    >
      <p>This cluster requires a token. The token is stored only in this tab.</p>
      {token !== null && (
        <p class="notice bad" role="alert">
          {refusal}
        </p>
      )}
      <label>
        Token
        {/* A header can hold no other characters. */}
        <input name="token" type="password" pattern="[ -~]+" required autofocus />
      </label>
      <button class="primary">Sign in</button>
    </form>
  );
}
