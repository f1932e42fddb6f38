/** The options with which `atoll status` and `atoll sentinel check` reach all nodes of a deployment. */

import {
  BadArgument,
  duration,
  grouped,
  repeated,
  text,
  type ValuesOf,
  withDefault,
} from "../../base/tools/option-rows.ts";
import type { DeploymentAccess } from "../../remote/deployment.ts";
import { clientVariable } from "../../terminal/environment.ts";
import { loginOf, loginOptions, withAskedPassword } from "./login-options.ts";

export const deploymentOptions = {
  timeout: withDefault(
    "3s",
    duration("how long to wait for each connection and each reply", {
      bareUnit: "ms",
      maxMs: 600_000,
    }),
  ),
  ...grouped("Sentinel", {
    "sentinel-user": text("NAME", "log in to sentinels as this user"),
    "sentinel-password": text(
      "PASSWORD",
      "the sentinels' password (default: ATOLL_SENTINEL_AUTH, or else that of the servers)",
      { mayBeginWithDash: true },
    ),
    renamed: {
      ...repeated(
        "OLD=NEW",
        "a command that is renamed with 'sentinel rename-command'; sentinels do not report these",
      ),
      read: (pairs: readonly string[]) => new Map(pairs.map(parseRenaming)),
    },
  }),
  ...loginOptions,
};

function parseRenaming(pair: string): [usual: string, own: string] {
  const [, usual, own] = /^([^=]+)=(.+)$/s.exec(pair) ?? [];
  if (usual === undefined || own === undefined)
    throw new BadArgument(`--renamed needs OLD=NEW, not "${pair}"`);
  return [usual.toUpperCase(), own];
}

/** Throws if the files for TLS cannot be used. Sentinels never get the password that follows from a secret. */
export async function readAccess(
  given: ValuesOf<typeof deploymentOptions>,
  { logsInWithSecret = true } = {},
): Promise<DeploymentAccess> {
  const values = await withAskedPassword(given);
  const { tls, ...withSecret } = loginOf(values);
  tls.load();
  const withoutSecret = { user: values.user, password: values.password ?? clientVariable("AUTH") };
  const typed = values["sentinel-password"];
  const password = typed ?? process.env["ATOLL_SENTINEL_AUTH"] ?? withoutSecret.password;
  return {
    ...(logsInWithSecret ? withSecret : withoutSecret),
    tls,
    sentinels: { user: values["sentinel-user"], password },
    expectsSentinels: typed !== undefined,
    timeoutMs: values.timeout,
    renamed: values.renamed,
  };
}
