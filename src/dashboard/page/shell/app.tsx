/** The root component. It asks the node whether the user is logged in, and shows the dashboard or the login form. */
import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import { call, loggedOutEvent, pollMsMax } from "../data/api.ts";
import { useLoaded } from "../data/hooks.ts";
import { Loading, Notice } from "../parts/parts.tsx";
import { Login } from "./login.tsx";
import { Shell } from "./shell.tsx";
import "./shell.css";

export function App(): JSX.Element {
  const { value, error, reload } = useLoaded("session", () => call("session", null, pollMsMax));
  useEffect(() => {
    addEventListener(loggedOutEvent, reload);
    return () => removeEventListener(loggedOutEvent, reload);
  }, []);
  if (value === null) return <Login onLogin={reload} />;
  if (value !== undefined) return <Shell key={value.user} session={value} onLogout={reload} />;
  return (
    <main class="entrance">
      {error === undefined ? (
        <Loading />
      ) : (
        <div class="card">
          <Notice>{error}</Notice>
          <button type="button" onClick={reload}>
            Try again
          </button>
        </div>
      )}
    </main>
  );
}
