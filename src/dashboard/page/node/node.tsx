import type { JSX } from "preact";
import { ViewTitle } from "../parts/parts.tsx";

export function NodeView(): JSX.Element {
  return <ViewTitle title="Nodes" />;
}
