/** Reads what INFO says about hidden samples of time series, for `atoll status`. */
import { infoNumber, infoText } from "./info-fields.ts";

/**
 * Returns a clause that follows the name of the node. A replica has none, because the repair is made on its primary.
 */
export function hiddenSamplesText(info: string): string | undefined {
  const count = infoNumber(info, "hidden_series") ?? 0;
  if (count === 0 || infoText(info, "role") !== "master") return undefined;
  const example = (infoText(info, "hidden_series_example") ?? "").replaceAll("\\x3a", ":");
  return `hides samples of ${count} time series; INFO hidden-series lists the series. ${example}`;
}
