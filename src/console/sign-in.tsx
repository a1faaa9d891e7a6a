/**
 * The console's sign-in form. It asks for the same token that clients pass as their `auth` option.
 */
import { switchToken, token } from "./requests.ts";

/** `refusal` says why the visitor was not admitted. A guest who has chosen to sign in has none. */
export function SignIn({ refusal }: { readonly refusal: string | undefined }) {
  const isRequired = refusal !== undefined && token === null;
  return (
    <form
      class="card"
      onSubmit={(event) => {
        event.preventDefault();
        switchToken((new FormData(event.currentTarget).get("token") as string).trim());
      }}
    >
      <p>{isRequired && "This cluster requires a token. "}The token is stored only in this tab.</p>
      {refusal !== undefined && token !== null && (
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
      {!isRequired && (
        <button type="button" onClick={() => switchToken(null)}>
          Cancel
        </button>
      )}
    </form>
  );
}
