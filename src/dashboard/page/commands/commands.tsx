import type { JSX } from "preact";
import { ViewTitle } from "../parts/parts.tsx";

export function CommandsView(): JSX.Element {
  return <ViewTitle title="Commands" />;
}
