import type { JSX } from "preact";

/** Atoll's name and its logo, a ring of three islands. */
export function Brand(): JSX.Element {
  return (
    <span class="brand">
      <svg viewBox="0 0 24 24" width="22" height="22" aria-hidden="true">
        <circle cx="12" cy="12" r="9" pathLength="30" />
      </svg>
      Atoll
    </span>
  );
}
