/** Parses the options of `atoll up --join`. */

import { isIP } from "node:net";
import { addressText, isWellFormedName } from "../../base/net/address.ts";
import { normalIp, PORT_MAX } from "../../base/net/ip.ts";
import { BadArgument } from "../../base/tools/option-rows.ts";
import { type BoxOptions, DEFAULT_PORT } from "../../box/options.ts";
import { busPortIncrement } from "../../cluster/limits.ts";
import { parseLocalAccess } from "./local-access.ts";
import {
  checkDurable,
  type OptionValues,
  parseAddress,
  parsePort,
  parseShared,
} from "./option-values.ts";

const FIRST_PORT_MAX = PORT_MAX - busPortIncrement;

const REFUSED = {
  tls: "a site sets up TLS automatically, and --require-tls refuses clients without it",
  sentinel:
    "boxes form a cluster; for a single primary, use --shards 1, and for Sentinel clients --sentinel-port",
  nodes: "each box runs as many nodes as --shards and --replicas need",
  host: "--bind chooses the address of a box",
} as const;

/** Throws `BadArgument`. Does not check ports and files. */
export function boxOptionsOf(
  values: OptionValues,
  given: ReadonlySet<string>,
  serverArguments: readonly string[],
): BoxOptions {
  for (const [name, reason] of Object.entries(REFUSED)) {
    if (given.has(name)) throw new BadArgument(`--${name} cannot be used with --join: ${reason}`);
  }
  const { shards, replicas, plainPort, ...shared } = parseShared(values);
  checkDurable(values, { shards, replicas });
  const port = parsePort("--port", values.port, FIRST_PORT_MAX) ?? DEFAULT_PORT;
  const list = parseList(values.join, port);
  const secretFile = values["secret-file"];
  if (!secretFile) {
    throw new BadArgument(
      "--join needs --secret-file. Create one with atoll secret > site.key, and copy it to each box",
    );
  }
  const bind = values.bind === undefined ? undefined : parseAddress("--bind", values.bind);
  return {
    ...shared,
    list,
    port,
    isWitness: values.witness,
    shape: { shards, replicas },
    secretFile,
    hasDefaultTimeout: !given.has("node-timeout"),
    wantsDurable: values.durable || undefined,
    requiresTls: values["require-tls"] || undefined,
    bind: bind && (normalIp(bind) ?? bind),
    plainPort: plainPort || undefined,
    probePort: values["probe-port"],
    ...parseLocalAccess(values, Boolean(plainPort)),
    ...parseSentinel(values, Boolean(plainPort)),
    serverArguments,
  };
}

function parseSentinel(
  values: OptionValues,
  hasPlainPort: boolean,
): Pick<BoxOptions, "sentinelPort" | "sentinelName"> {
  const sentinelPort = values["sentinel-port"];
  if (sentinelPort === undefined) {
    if (values["sentinel-name"] !== undefined)
      throw new BadArgument("--sentinel-name needs --sentinel-port");
    return {};
  }
  if (!hasPlainPort && !values.witness)
    throw new BadArgument("--sentinel-port needs --plain-port, to which it sends the clients");
  const sentinelName = values["sentinel-name"] ?? "mymaster";
  if (!/^\w[\w.:/@-]{0,99}$/.test(sentinelName)) {
    throw new BadArgument(
      "--sentinel-name must begin with a letter or a digit, and have at most 100 letters, " +
        `digits and the characters _ . : / @ -, not "${sentinelName}"`,
    );
  }
  return { sentinelPort, sentinelName };
}

function parseList(texts: readonly string[], port: number): string[] {
  const entries = texts.flatMap((text) => text.split(/[\s,]+/)).filter((entry) => entry !== "");
  const names = entries.map((entry) => parseEntry(entry, port));
  if (names.length === 0) throw new BadArgument("--join needs the names or addresses of the boxes");
  const twice = names.find((name, at) => names.indexOf(name) !== at);
  if (twice !== undefined) throw new BadArgument(`--join names ${twice} twice`);
  return names;
}

function parseEntry(entry: string, ownPort: number): string {
  const [, inBrackets, bare, portText] =
    /^(?:\[(.*)\]|([^:]*))(?::([^:]*))?$/.exec(isIP(entry) === 6 ? `[${entry}]` : entry) ?? [];
  const host = (inBrackets ?? bare ?? "").toLowerCase();
  const isValid =
    inBrackets === undefined ? isWellFormedName(host) || isIP(host) === 4 : isIP(host) === 6;
  const address = normalIp(host) ?? host;
  if (!isValid || address === "0.0.0.0" || address === "::") {
    throw new BadArgument(
      `"${entry}" in --join is not the name or address of a box, such as box1, 192.0.2.10:7000 or [2001:db8::1]`,
    );
  }
  const port = parsePort(`the port of "${entry}" in --join`, portText, FIRST_PORT_MAX);
  return addressText(address, port ?? ownPort);
}
