import type { JSX } from "preact";
import { ViewTitle } from "../parts/parts.tsx";

export function KeysView(): JSX.Element {
  return <ViewTitle title="Keys" />;
}
