/** The options with which `atoll status` and `atoll sentinel check` reach all nodes of a deployment. */
import type { DeploymentAccess } from "../../remote/deployment.ts";
import { loginOptions, readLogin } from "./login-options.ts";
import {
  BadArgument,
  duration,
  grouped,
  repeated,
  text,
  type ValuesOf,
  withDefault,
} from "./option-rows.ts";

export const deploymentOptions = {
  timeout: withDefault(
    "3s",
    duration("for each connection and each reply", { bareUnit: "ms", maxMs: 600_000 }),
  ),
  ...grouped("Sentinel", {
    "sentinel-user": text("NAME", "log in to sentinels as this user"),
    "sentinel-password": text(
      "PASSWORD",
      "the sentinels' password (default: ATOLL_SENTINEL_AUTH, or else that of the servers)",
      { mayBeginWithDash: true },
    ),
    renamed: {
      ...repeated("OLD=NEW", "repeats a 'sentinel rename-command', which sentinels do not show"),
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

/** Throws if the files for TLS cannot be used. */
export async function readAccess(
  values: ValuesOf<typeof deploymentOptions>,
): Promise<DeploymentAccess> {
  const login = await readLogin(values);
  login.tls.load();
  const password = values["sentinel-password"] ?? process.env["ATOLL_SENTINEL_AUTH"];
  const sentinels = { user: values["sentinel-user"], password };
  return { ...login, sentinels, timeoutMs: values.timeout, renamed: values.renamed };
}
