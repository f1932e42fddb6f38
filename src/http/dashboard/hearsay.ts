/**
 * Keeps a dashboard user's password from being sent to a forged address. Sentinels learn of each other, and of a new
 * primary, through Pub/Sub messages that anyone who may publish on a server can forge. An address learnt in this way
 * ("hearsay") gets the password only if the sentinel already sends it the same password.
 */
import type { Failure } from "../../dashboard/protocol.ts";
import type { Context } from "../../sentinel/context.ts";
import type { Group, Instance } from "../../sentinel/state.ts";
import { isSameSecret } from "../access.ts";

const refusal: Failure = {
  code: "denied",
  text:
    "The sentinel learnt this address from a Pub/Sub message that any publisher can forge, " +
    "so your password is not sent there.",
};

export function refusalOfHearsay(
  context: Context,
  address: string,
  password: string,
): Failure | undefined {
  if (password === "") return undefined;
  const { groups, settings, options } = context.state;
  const isSafe = (group: Group, instance: Instance): boolean =>
    instance.kind === "server"
      ? !instance.isHearsay || isSameSecret(password, group.settings.authPass)
      : isSameSecret(password, settings.password || options.password);
  const mayGetIt = [...groups.values()].some((group) =>
    [group.primary, ...group.replicas, ...group.peers].some(
      (instance) => context.label(instance.address) === address && isSafe(group, instance),
    ),
  );
  return mayGetIt ? undefined : refusal;
}
