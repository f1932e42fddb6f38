/**
 * Keeps a sentinel's connections to servers and other sentinels open, pings them, and decides when an instance is
 * subjectively down (SDOWN).
 */

import { sentinelPendingMax } from "../../base/limits.ts";
import { isIpAddress } from "../../base/net/address.ts";
import { withoutEcho } from "../../resp/echo.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Context, LinkOwner } from "../context.ts";
import { closeWatchMs, tickMs, urgentMs } from "../periods.ts";
import type { Group, Instance, Server, Wire } from "../state.ts";

export const helloChannel = "__sentinel__:hello";

export function keepLinks(context: Context, group: Group, instance: Instance): void {
  const { nowMs } = context;
  const { periods } = context.state;
  const { contact } = instance;
  const { downAfterMs } = group.settings;
  const isOld = (wire: Wire): boolean =>
    wire.link !== 0 && nowMs - wire.attemptMs > periods.minLinkReconnect;
  // A link may be dead without an error. After a partition a new one works before the old one has recovered.
  const quietMs = nowMs - Math.max(contact.silentSinceMs || nowMs, contact.lastPongMs);
  if (isOld(contact) && quietMs > downAfterMs / 2) context.closeLink(contact);
  if (contact.link === 0) {
    contact.silentSinceMs ||= nowMs;
    const waitMs = nowMs - contact.silentSinceMs < urgentMs ? tickMs / 2 : periods.ping;
    if (nowMs - contact.attemptMs >= waitMs) connect(context, { wire: contact, group, instance });
  }
  if (instance.kind === "server") {
    const wire = instance.subscription;
    if (isOld(wire) && nowMs - wire.heardMs > 3 * periods.publish) context.closeLink(wire);
    if (wire.link === 0 && contact.isOpen && nowMs - wire.attemptMs >= periods.ping)
      connect(context, { wire, group, instance });
  }
  const periodMs = Math.min(downAfterMs, periods.ping);
  const isDue =
    nowMs - contact.lastPongMs >= periodMs && nowMs - contact.lastPingMs >= periodMs / 2;
  if (isDue && hasRoom(instance)) ping(context, group, instance);
}

/** A process that does not answer gets no further periodic requests. */
export function hasRoom({ contact }: Instance): boolean {
  return contact.isOpen && contact.pending < sentinelPendingMax * contact.users;
}

function connect(context: Context, owner: LinkOwner): void {
  const { wire, instance } = owner;
  const { host } = instance.address;
  // Others ask about it by its IP address, which no connection has shown.
  if (wire.attemptMs !== 0 && context.ipOf(host) === "") context.resolve(host);
  wire.link = context.nextNumber();
  wire.attemptMs = wire.heardMs = context.nowMs;
  context.links.set(wire.link, owner);
  context.add({ type: "connect", link: wire.link, address: instance.address });
}

export function onOpened(
  context: Context,
  owner: LinkOwner,
  localIp: string,
  remoteIp: string,
): void {
  const { wire, group, instance } = owner;
  const { state } = context;
  const { host } = instance.address;
  wire.isOpen = true;
  wire.localIp = localIp;
  if (!isIpAddress(host))
    state.names.set(host.toLowerCase(), { ip: remoteIp, askedMs: context.nowMs });
  const isServer = instance.kind === "server";
  // Another sentinel may have had our address. We would count our own vote as its vote.
  if (!isServer && context.isSame(instance.address, context.ownAddress(localIp))) {
    context.closeLink(wire);
    return;
  }
  const named = (command: string): string =>
    isServer ? context.commandName(group, command) : command;
  const { user, password } = isServer
    ? { user: group.settings.authUser, password: group.settings.authPass }
    : state.settings.password === ""
      ? { user: "", password: state.options.password }
      : state.settings;
  if (password !== "")
    context.request(wire, [named("AUTH"), ...(user === "" ? [] : [user]), password], {
      kind: "login",
    });
  const name = `sentinel-${state.id.slice(0, 8)}-${wire === instance.contact ? "cmd" : "pubsub"}`;
  context.request(wire, [named("CLIENT"), "SETNAME", name], { kind: "other" });
  if (wire !== instance.contact) {
    context.add({
      type: "subscribe",
      link: wire.link,
      command: named("SUBSCRIBE"),
      channel: helloChannel,
    });
    return;
  }
  ping(context, group, instance);
  if (!isServer) return;
  instance.isInfoPending = false;
  // It may have restarted, or got another role.
  instance.infoWantedMs = context.nowMs;
}

function ping(context: Context, group: Group, instance: Instance): void {
  const { contact } = instance;
  contact.lastPingMs = context.nowMs;
  contact.silentSinceMs ||= context.nowMs;
  context.send(group, instance, ["PING"], { kind: "ping" });
}

export function onPong(
  context: Context,
  { group, instance }: LinkOwner,
  { type, text }: Reply,
): void {
  const { contact } = instance;
  contact.lastPongMs = context.nowMs;
  const isPong = type === "status" && text === "PONG";
  if (isPong || /^(?:LOADING|MASTERDOWN)/.test(text)) {
    contact.lastValidPongMs = context.nowMs;
    contact.silentSinceMs = 0;
  } else if (/^(?:NOAUTH|NOPERM|DENIED)/.test(text)) noteRefusal(context, group, instance, text);
  if (instance.kind !== "server") return;
  if (isPong) instance.rebootMs = 0;
  if (text.startsWith("BUSY") && instance.downSinceMs !== 0 && !instance.isScriptKillSent) {
    instance.isScriptKillSent = true;
    context.send(group, instance, ["SCRIPT", "KILL"], { kind: "other" });
  }
}

/** A process that refuses us looks like a dead one in the events, so the log says why. */
export function noteRefusal(
  context: Context,
  group: Group,
  instance: Instance,
  reason: string,
): void {
  const label = context.label(instance.address);
  const directives =
    instance.kind === "server" ? "auth-pass and auth-user" : "sentinel-pass and sentinel-user";
  const shown = withoutEcho(reason).slice(0, 200).replace(/'$/, "'.");
  const text = `${label} of '${group.name}' refuses this sentinel: ${shown} Check ${directives}.`;
  context.warnOnce(group, `refusal ${label}`, text);
}

export function checkDown(context: Context, group: Group, instance: Instance): void {
  const { nowMs } = context;
  const { silentSinceMs } = instance.contact;
  const isSilent = silentSinceMs !== 0 && nowMs - silentSinceMs > group.settings.downAfterMs;
  const isDown = isSilent || (instance === group.primary && isUnfit(context, group));
  if (isDown === (instance.downSinceMs !== 0)) return;
  instance.downSinceMs = isDown ? nowMs : 0;
  if (instance.kind === "server") instance.isScriptKillSent = false;
  // A failover that we have missed may have given it its role. The hellos need their time.
  if (instance.kind === "server" && !isDown) instance.followsSinceMs = nowMs;
  if (instance.kind === "server" && group.rivals.includes(instance)) return;
  context.report("warning", isDown ? "+sdown" : "-sdown", group, instance);
  if (instance === group.primary)
    for (const replica of group.replicas) replica.infoWantedMs = nowMs;
}

/** A primary that answers is down, too, if it is a replica, has lost its data, or loads it for too long. */
function isUnfit({ nowMs, state }: Context, { primary, settings, emptiedMs }: Group): boolean {
  const { role, roleSinceMs, rebootMs } = primary;
  if (role === "slave" && nowMs - roleSinceMs > settings.downAfterMs + 2 * state.periods.info)
    return true;
  const { rebootDownAfterMs } = settings;
  return (
    emptiedMs !== 0 ||
    (rebootMs !== 0 && rebootDownAfterMs > 0 && nowMs - rebootMs > rebootDownAfterMs)
  );
}

export function askInfoIfDue(context: Context, group: Group, server: Server): void {
  if (server.isInfoPending || !hasRoom(server)) return;
  const { nowMs } = context;
  const { info } = server;
  const isUnusual =
    group.failover !== undefined ||
    group.primary.downSinceMs !== 0 ||
    group.disputedSinceMs !== 0 ||
    group.restart !== undefined ||
    info === undefined ||
    info.isLoading ||
    (server === group.primary ? info.role !== "master" : !info.isLinkUp);
  const periodMs = Math.min(context.state.periods.info, isUnusual ? closeWatchMs : Infinity);
  const isAwaited =
    server === group.failover?.promoted || server.reconf === "sent" || server.reconf === "inprog";
  const isWanted = server.infoWantedMs > server.infoAskedMs;
  if (isWanted || nowMs - server.infoAskedMs >= (isAwaited ? tickMs : periodMs))
    askInfo(context, group, server);
}

export function askInfo(context: Context, group: Group, server: Server): void {
  server.infoAskedMs = context.nowMs;
  server.isInfoPending = true;
  context.send(group, server, ["INFO"], { kind: "info" });
}
