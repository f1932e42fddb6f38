/**
 * The section of INFO from which `atoll sites` and the dashboard learn the directive `expected-sites`. They do not use
 * CONFIG GET, because the right to it would also reveal passwords.
 */
import { Client as Field } from "../../../assembly/abi.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import { prefixesIn } from "../../config/site-prefixes.ts";
import type { Client } from "../clients/client.ts";
import type { Node } from "../node.ts";
import { textOf } from "./fields.ts";

/** The sites' own users may run INFO, so the prefixes are shown only to users who may list all keys anyway. */
export function expectedSites(
  { access, commands, configuration, engine }: Node,
  _nowMs: number,
  client?: Client,
): string {
  const scan = commands.lookup("scan");
  if (scan === undefined || client === undefined) return "";
  const words = [latin1("scan"), latin1("0")];
  const database = engine.clientWord(client.handle, Field.Database);
  if (access.dryRun(client.user, scan, words, database) !== undefined) return "";
  return textOf([`expected_sites:${prefixesIn(configuration.get("expected-sites")).join()}`]);
}
