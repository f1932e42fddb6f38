import type { JSX } from "preact";
import { ViewTitle } from "../parts/parts.tsx";

export function OverviewView(): JSX.Element {
  return <ViewTitle title="Overview" />;
}
