import type { JSX } from "preact";
import { ViewTitle } from "../parts/parts.tsx";

export function SlotsView(): JSX.Element {
  return <ViewTitle title="Slots" />;
}
