/**
 * Decides which nodes get a dashboard user's password without that user's approval. A node lists others that it has
 * only heard of: members of an open bus, replicas, and addresses from a sentinel's Pub/Sub messages. An address is
 * trusted if getting into that list takes the deployment's own credentials. Used by `Visit`.
 */
import { isOpen } from "../../acl/user.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import { isLoopback } from "../../base/net/ip.ts";
import type { Configuration } from "../../config/configuration.ts";
import type { BareNode } from "../../node/bare-node.ts";
import type { Context } from "../../sentinel/context.ts";
import type { Group, Instance } from "../../sentinel/state.ts";
import { isSameSecret } from "../access.ts";
import type { DashboardModules } from "../context.ts";
import type { Session } from "./sessions.ts";

/** Returns why the node at this address might be a stranger, or undefined if it may get the password. */
export function reasonForDistrust(
  { node, context }: DashboardModules,
  { user, password }: Session,
  address: string,
): string | undefined {
  if (password === "") return undefined;
  if (context !== undefined) {
    if (isTrustedBySentinel(context, address, password)) return undefined;
    return "The sentinel learnt this address from a Pub/Sub message or a list of replicas, which others can forge.";
  }
  if (node.configuration.get("cluster-enabled")) {
    if (isBusClosed(node.configuration)) return undefined;
    return "The cluster bus has neither a secret nor TLS, so anyone who reaches it can pose as a node.";
  }
  if (!canOthersReplicate(node, user)) return undefined;
  return "Other users may run PSYNC or SYNC, and so can pose as a replica.";
}

/** Trusts the primary that the operator has named, and those to which the sentinel itself sends this password. */
function isTrustedBySentinel(context: Context, address: string, password: string): boolean {
  const { groups, settings, options } = context.state;
  const isSafe = (group: Group, instance: Instance): boolean =>
    instance.kind === "server"
      ? (instance === group.primary && !instance.isHearsay) ||
        isSameSecret(password, group.settings.authPass)
      : isSameSecret(password, settings.password || options.password);
  return [...groups.values()].some((group) =>
    [group.primary, ...group.replicas, ...group.peers].some(
      (instance) => context.label(instance.address) === address && isSafe(group, instance),
    ),
  );
}

function isBusClosed(configuration: Configuration): boolean {
  const hasSecret = configuration.get("cluster-bus-secret-file") !== "";
  return (
    (hasSecret && !configuration.get("cluster-bus-accept-open")) ||
    configuration.get("tls-cluster") ||
    configuration.get("bind").every((entry) => isLoopback(entry.replace(/^-/, "")))
  );
}

/**
 * Returns true if some user can become a replica, apart from the visitor, the replicas' own `masteruser`, and
 * administrators, who could give themselves any rights. All servers are expected to have the same users.
 */
function canOthersReplicate(
  { access, commands, configuration }: BareNode,
  visitor: string,
): boolean {
  const may = (name: string, ...words: string[]): boolean => {
    const argv = words.map(latin1);
    const row = commands.lookupLine(argv);
    return row !== undefined && access.dryRun(name, row, argv, 0) === undefined;
  };
  return access.names().some((name) => {
    if (!may(name, "PSYNC", "?", "-1") && !may(name, "SYNC")) return false;
    const user = access.user(name);
    if (!user?.isEnabled || may(name, "ACL", "SETUSER", "default")) return false;
    return isOpen(user) || (name !== visitor && name !== configuration.get("masteruser"));
  });
}
