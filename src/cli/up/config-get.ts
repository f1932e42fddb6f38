/**
 * `atoll config get`: asks every node of the site for a setting, and lists for each box its value and where that value
 * comes from.
 */
import { messageOf } from "../../base/attempt.ts";
import { toByteText } from "../../base/bytes/bytes.ts";
import { splitAddress } from "../../base/net/address.ts";
import { alignColumns } from "../../base/text/columns.ts";
import { isForBoxes } from "../../box/share/box-settings.ts";
import {
  type Explained,
  explainBoxSetting,
  explainDirective,
  explainUser,
  releaseOf,
} from "../../box/share/origins.ts";
import type { SiteOverview } from "../../box/share/overview.ts";
import type { BoxLine } from "../../keeper/effects.ts";
import { RespClient } from "../../remote/resp-client.ts";
import { TlsOptions } from "../../remote/tls-options.ts";

export interface Subject {
  readonly kind: "setting" | "user";
  readonly name: string;
}

const TIMEOUT_MS = 5000;
const UNKNOWN = "(unknown)";

/** Returns the lines of the table, with one character for each byte. */
export async function valueLines(site: SiteOverview, subject: Subject): Promise<string[]> {
  const tls = new TlsOptions();
  tls.take(["--secret-file", site.secretFile], 0, "utf8");
  const rows = await Promise.all(site.boxes.map((box) => rowsOf(site, box, subject, tls)));
  return alignColumns([["box", "value", "from"], ...rows.flat()]);
}

/** A box has one row if its nodes agree, and otherwise one for each node. */
async function rowsOf(
  site: SiteOverview,
  box: BoxLine,
  subject: Subject,
  tls: TlsOptions,
): Promise<string[][]> {
  const name = toByteText(box.name);
  if (box.silence !== undefined) return [[name, UNKNOWN, toByteText(`the box ${box.silence}`)]];
  if (subject.kind === "setting" && isForBoxes(subject.name)) {
    const { value, origin } = explainBoxSetting(site, box, subject.name);
    return [[name, value, origin]];
  }
  const host = box.isOwn ? site.ownHost : splitAddress(box.name).host;
  const login = tls.loginInsteadOf(undefined, undefined);
  const ask = async ({ port }: { port: number }): Promise<Explained & { port: number }> => {
    try {
      const options = { host, port, tls, ...login, timeoutMs: TIMEOUT_MS };
      const explained = await RespClient.once(options, (client) =>
        explain(client, site, box, subject),
      );
      return { port, ...explained };
    } catch (error) {
      return { port, value: UNKNOWN, origin: toByteText(messageOf(error)) };
    }
  };
  const answers = await Promise.all([...box.nodes, ...box.absent].map(ask));
  const [first = { value: UNKNOWN, origin: "the box runs no node" }] = answers;
  if (answers.every(({ value, origin }) => value === first.value && origin === first.origin))
    return [[name, first.value, first.origin]];
  return answers.map(({ port, value, origin }) => [`${name}, node ${port}`, value, origin]);
}

async function explain(
  client: RespClient,
  site: SiteOverview,
  box: BoxLine,
  { kind, name }: Subject,
): Promise<Explained> {
  if (kind === "user") {
    const start = `user ${name} `;
    const line = (await client.call("ACL", "LIST")).items.find(({ text }) =>
      text.startsWith(start),
    );
    return explainUser(site, box, name, line?.text.slice(start.length));
  }
  const value = (await client.call("CONFIG", "GET", name)).items[1]?.text;
  if (value === undefined)
    return { value: "(none)", origin: `${releaseOf(box)} lacks the setting` };
  return explainDirective(site, box, name, value);
}
