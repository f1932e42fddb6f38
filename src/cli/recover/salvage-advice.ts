/** The advice of `atoll recover` on how to save the remaining data while most boxes are missing. */
import { addressText, splitAddress } from "../../base/net/address.ts";
import type { Cause } from "../../health/cause.ts";
import { instruction } from "../../health/remedy.ts";
import type { SiteState } from "./situation.ts";

/** Returns a sentence with a leading space, or "" if a majority of the boxes answers or no node has keys. */
export function salvageAdvice({ boxes }: SiteState, causes: readonly Cause[]): string {
  if (!causes.some(({ code }) => code === "box-minority")) return "";
  for (const { name, nodes, silence } of boxes) {
    const node = nodes.find(({ hasKeys }) => hasKeys);
    if (node === undefined || silence !== undefined) continue;
    const address = addressText(splitAddress(name).host, node.port);
    return ` ${instruction("salvage-data", { address })}`;
  }
  return "";
}
