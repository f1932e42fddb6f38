import type { JSX } from "preact";
import { ViewTitle } from "../parts/parts.tsx";

export function ConsoleView(): JSX.Element {
  return <ViewTitle title="Console" />;
}
