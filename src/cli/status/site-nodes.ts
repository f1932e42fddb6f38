/**
 * Provides the addresses and the login with which `atoll status` and `atoll recover`, when run on a box, connect to all
 * nodes of the site.
 */
import { addressText, splitAddress } from "../../base/net/address.ts";
import { readBoxFile } from "../../box/folder.ts";
import { leftNodes } from "../../box/nodes.ts";
import type { BoxLine } from "../../keeper/effects.ts";
import { countOf } from "../../keeper/ranges.ts";
import type { Access } from "../../remote/login.ts";
import { TlsOptions } from "../../remote/tls-options.ts";

export interface SiteAccess {
  /** The address at which the box's own nodes listen. */
  readonly host: string;
  /** It always has TLS, so the nodes' password never crosses the network in the clear. */
  readonly login: Access & { readonly reachesAllNodes: true };
}

/** Throws if the files of the box cannot be read. */
export function siteAccess(directory: string): SiteAccess {
  const file = readBoxFile(directory);
  if (typeof file !== "object")
    throw new Error(
      file ??
        "this box has not joined a site yet; run this command on a box that has kept its files",
    );
  const own = leftNodes(directory);
  if (typeof own === "string") throw new Error(own);
  const tls = new TlsOptions();
  tls.take(["--secret-file", file.secretFile], 0, "utf8");
  return {
    host: own.places[0]?.host ?? "127.0.0.1",
    login: { ...own.login, tls, reachesAllNodes: true },
  };
}

/**
 * The nodes of a new box have never heard of lost primaries, so the nodes that know the owners of the most slots come
 * first.
 */
export function siteEntries(boxes: readonly BoxLine[], ownHost: string): string[] {
  return boxes
    .toSorted((left, right) => Number(right.isOwn) - Number(left.isOwn))
    .flatMap(({ name, isOwn, nodes }) =>
      nodes.map(({ port, unowned }) => ({
        host: isOwn ? ownHost : splitAddress(name).host,
        port,
        unowned,
      })),
    )
    .sort((left, right) => countOf(left.unowned) - countOf(right.unowned))
    .map((entry) => addressText(entry));
}
