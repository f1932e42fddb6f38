/**
 * Checks the origin of a dashboard API call. Calls are accepted only from the dashboard's own page, loaded under a host
 * name or address of this node.
 */
import { hostname } from "node:os";
import type { HttpPeer } from "../../base/net/http-peer.ts";
import { isIpv4, isLoopback } from "../../base/net/ip.ts";
import type { Configuration } from "../../config/configuration.ts";
import { apiType } from "../../dashboard/protocol.ts";
import { hostOf, isNobodysName } from "../access.ts";
import { CallRefusal } from "./visitor.ts";

export interface Source {
  /** A proxy on this machine has the address 0.0.0.0 here, so that nothing takes its visitors for local ones. */
  readonly peer: HttpPeer;
  /** True for a browser on this machine that has asked for this machine, and not through a proxy. */
  readonly isLocal: boolean;
  /** As the browser sees them. A proxy or a tunnel may have another port, and may add TLS. */
  readonly port: string;
  readonly isSecure: boolean;
}

const proxyHeaders = [
  "forwarded",
  "via",
  "x-real-ip",
  "x-forwarded-for",
  "x-forwarded-host",
  "x-forwarded-proto",
];

/** Throws if another page may have made the browser send the request. */
export function sourceOf(headers: Headers, peer: HttpPeer, configuration: Configuration): Source {
  const host = hostOf(headers);
  if (!isNobodysName(host) && !isOwnName(host.replace(/\.$/, ""), configuration)) {
    const advice = "Add it to http-dashboard-hosts, or use the node's IP address.";
    throw new CallRefusal(
      403,
      `This node does not accept the host name '${host.slice(0, 255)}'. ${advice}`,
    );
  }
  const [, scheme, origin = ""] = /^(https?):\/\/(.+)$/.exec(headers.get("origin") ?? "") ?? [];
  const usualPort = scheme === "https" ? "443" : "80";
  const portOf = (name: string): string => /:(\d{1,5})$/.exec(name)?.[1] ?? usualPort;
  const port = portOf(origin);
  const site = headers.get("sec-fetch-site");
  // Many proxies drop the port. Then only the browser can tell that it is the same.
  const isSamePort =
    site === null ? port === portOf(headers.get("host") ?? "") : site === "same-origin";
  if (origin.replace(/:\d+$/, "") !== host || !isSamePort) {
    const advice = "A proxy must pass on the Host header unchanged, with its port.";
    throw new CallRefusal(403, `The headers Origin and Host do not name the same site. ${advice}`);
  }
  // A form cannot have this type, and a script of another site must ask first.
  if (headers.get("content-type") !== apiType)
    throw new CallRefusal(400, `The Content-Type must be ${apiType}.`);
  const isNear = isLoopback(peer.remoteIp);
  const isLocal = isNear && isLoopbackName(host) && !proxyHeaders.some((name) => headers.has(name));
  return {
    peer: isNear && !isLocal ? { ...peer, remoteIp: "0.0.0.0", remoteAddress: "0.0.0.0:0" } : peer,
    isLocal,
    port,
    isSecure: peer.usesTls || scheme === "https",
  };
}

function isLoopbackName(host: string): boolean {
  return host === "localhost" || host === "[::1]" || (isIpv4(host) && isLoopback(host));
}

function isOwnName(host: string, configuration: Configuration): boolean {
  const names = [
    hostname(),
    configuration.get("cluster-announce-hostname"),
    ...configuration.get("http-dashboard-hosts").split(" "),
  ];
  return names.some((name) => name !== "" && name.toLowerCase() === host);
}
