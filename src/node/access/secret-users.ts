/**
 * The users and passwords that `cluster-secret-users` derives from the cluster's secret. They are never stored, so a
 * password stops working when its secret is removed. If the rules of the user `default` say `nopass`, it requires the
 * derived client password instead: files saved before there was a secret contain `nopass`, and must not leave the port
 * open.
 */
import { defaultUser, hashOf, type User } from "../../acl/user.ts";
import type { Configuration } from "../../config/configuration.ts";
import {
  clientsPassword,
  joinPasswords,
  nodesPassword,
  nodesUser,
  passwordParts,
  toolsPassword,
} from "../../secret/derived.ts";
import type { Secrets } from "../../secret/secret.ts";

/** A password with a part for each secret, and the fields that make a user accept any of them. */
interface PartedPassword {
  readonly password: string;
  readonly fields: Pick<User, "passwords" | "takesParts">;
}

export interface SecretUsers {
  readonly clients: PartedPassword;
  readonly nodesPassword: string;
  readonly nodesUser: User;
}

export function secretUsers(secrets: Secrets, site: string): SecretUsers {
  const nodes = parted(nodesPassword(secrets, site), toolsPassword(secrets));
  return {
    clients: parted(joinPasswords(secrets.map(clientsPassword))),
    nodesPassword: nodes.password,
    nodesUser: { ...defaultUser(""), ...nodes.fields },
  };
}

function parted(password: string, ...others: string[]): PartedPassword {
  const passwords = new Set([password, ...others].flatMap(passwordParts).map(hashOf));
  return { password, fields: { passwords, takesParts: true } };
}

export interface PeerParts {
  readonly configuration: Configuration;
  readonly access: { readonly secretUsers: SecretUsers | undefined };
}

/**
 * Returns how this node logs in to others; each text may be empty. `masterauth` comes first, so that a running cluster
 * can get the nodes' user everywhere before any node depends on it.
 */
export function peerLogin({ configuration, access }: PeerParts): {
  user: string;
  password: string;
} {
  const password = configuration.get("masterauth");
  if (password !== "" || access.secretUsers === undefined)
    return { user: configuration.get("masteruser"), password };
  return { user: nodesUser, password: access.secretUsers.nodesPassword };
}
