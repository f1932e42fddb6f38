/** The dashboard's login form, which takes the name and password of an ACL user. */
import type { JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { messageOf } from "../../../base/attempt.ts";
import { call } from "../data/api.ts";
import { fromTyped } from "../data/text.ts";
import { Notice } from "../parts/parts.tsx";
import { Brand } from "./brand.tsx";

export function Login({ onLogin }: { onLogin: () => void }): JSX.Element {
  const user = useRef<HTMLInputElement>(null);
  const password = useRef<HTMLInputElement>(null);
  const [error, setError] = useState<string>();
  useLayoutEffect(() => {
    document.title = "Log in · Atoll";
    password.current?.focus();
  }, []);
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    setError(undefined);
    try {
      await call("login", {
        user: fromTyped(user.current?.value.trim() || "default"),
        password: fromTyped(password.current?.value ?? ""),
      });
      onLogin();
    } catch (reason) {
      setError(messageOf(reason));
      password.current?.select();
    }
  };
  return (
    <main class="entrance">
      <form class="card" onSubmit={submit}>
        <h1>
          <Brand />
        </h1>
        <p class="muted">Log in with the same user and password as in a Redis client.</p>
        <label class="field">
          User
          <input ref={user} defaultValue="default" autocomplete="username" autocapitalize="none" />
        </label>
        <label class="field">
          Password
          <input ref={password} type="password" autocomplete="current-password" />
        </label>
        {error !== undefined && <Notice>{error}</Notice>}
        <button type="submit" class="main">
          Log in
        </button>
      </form>
    </main>
  );
}
