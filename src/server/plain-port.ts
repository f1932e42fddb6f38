/**
 * Listens on `cluster-plain-port`, `cluster-plain-tls-port` and `cluster-plain-socket`, and passes their connections to
 * the node's proxy, which makes the cluster look like one server.
 */
import type { Configuration } from "../config/configuration.ts";
import { localUserDirectives, takesPlainClients } from "../config/local-access.ts";
import type { ClientHost } from "../io/net/client-host.ts";
import { Listener, plainPorts } from "../io/net/listener.ts";
import { localLogin, unusableLocalUsers } from "../node/access/local-users.ts";
import type { ClientLink } from "../node/clients/client.ts";
import type { Login, PlainClient } from "../node/clients/plain-client.ts";
import { clusterOptions } from "../node/cluster/options.ts";
import type { Node } from "../node/node.ts";
import { cannotOpen } from "../proxy/front.ts";
import { certificateUser, nodeClients, type OtherConnections } from "./node-clients.ts";
import type { ServerProcess } from "./server-process.ts";

interface Visitor {
  readonly link: ClientLink;
  /** Undefined during a TLS handshake: the certificate may name the user. */
  client: PlainClient | undefined;
  readonly acceptedMs: number;
}

export class PlainPort {
  private readonly listener: Listener<Visitor>;
  private readonly inHandshake = new Set<Visitor>();
  /** For each directive that names a local user, the line that the log has last got about it. */
  private readonly loggedUsers = new Map<string, string>();

  constructor(
    private readonly node: Node,
    private readonly server: ServerProcess,
    others: OtherConnections,
  ) {
    this.listener = new Listener(this.host(others), server.listenerModules, plainPorts);
    node.cron.add({ cron: () => this.dropIdleHandshakes() });
    if (localUserDirectives.some((name) => node.configuration.get(name) !== ""))
      node.cron.add({ cron: () => this.noteLocalUsers() });
  }

  /** Connections that have no `Client` on this node. */
  get countWithoutClient(): number {
    return this.inHandshake.size + this.node.plain.countWithoutClient;
  }

  get acceptedCount(): number {
    return this.listener.acceptedCount;
  }

  /** Returns false if that fails; the reason is in the log. */
  open(): boolean {
    const clash = findClash(this.node.configuration);
    if (clash !== undefined) this.node.log.warning(`${clash}, aborting.`);
    this.noteDatabases();
    return clash === undefined && this.listener.openPorts() && this.listener.openPlainSocket();
  }

  close(): void {
    this.listener.close();
  }

  /** Applies CONFIG SET. Open connections stay. */
  watchConfiguration(): void {
    const { configuration } = this.node;
    configuration.onChange([plainPorts.TLS], () =>
      this.server.tls.load() ? undefined : "Unable to update TLS configuration. Check server logs.",
    );
    configuration.onChange([plainPorts.TCP, plainPorts.TLS, "bind"], () => {
      this.noteDatabases();
      const clash = findClash(configuration);
      if (clash !== undefined || this.listener.reopenTcp()) return clash;
      return "Unable to listen on this port. Check server logs.";
    });
  }

  /** Some libraries ignore the error of SELECT, and then flush database 0. */
  private noteDatabases(): void {
    const { configuration, cluster, log } = this.node;
    if (cluster === undefined || configuration.get("cluster-databases") > 1) return;
    if (!takesPlainClients(configuration)) return;
    log.notice(
      "The plain port has only database 0, so SELECT 1 fails. " +
        "If an application needs more, set cluster-databases on all nodes.",
    );
  }

  /** Logs whether each local login works, at the start and whenever that changes. */
  private noteLocalUsers(): void {
    const { configuration, log } = this.node;
    const unusable = unusableLocalUsers(this.node);
    for (const name of localUserDirectives) {
      const user = configuration.get(name);
      if (user === "") continue;
      const line = unusable.includes(user)
        ? `The user ${user} is missing or disabled, so local clients are not logged in (${name}). ` +
          "Create or enable that user."
        : `Local clients are logged in as the user ${user} without a password (${name}).`;
      if (line !== this.loggedUsers.get(name)) log.warning(line);
      this.loggedUsers.set(name, line);
    }
  }

  private host(others: OtherConnections): ClientHost<Visitor> {
    const { node, inHandshake } = this;
    const { clientCount, isOpenToAll, stats } = nodeClients(node, others);
    return {
      clientCount,
      isOpenToAll,
      stats,
      busLinkCount: others.busLinkCount,
      replyBarrier: node.journal.barrier,
      pendingMemory: { counts: () => true, add: (bytes) => node.clients.memory.add(bytes) },
      open: (link) => {
        const visitor: Visitor = { link, client: undefined, acceptedMs: node.clock.monotonicMs() };
        if (link.usesTls) inHandshake.add(visitor);
        else visitor.client = node.plain.open(link, localLogin(node, link));
        return link.usesTls || visitor.client !== undefined ? visitor : undefined;
      },
      onSecured: (visitor, certificate) => {
        if (!inHandshake.delete(visitor)) return;
        const { link } = visitor;
        const describe = (): string => `addr=${link.remoteAddress} laddr=${link.localAddress}`;
        const user = certificateUser(node, certificate, describe);
        this.admit(visitor, user === undefined ? localLogin(node, link) : { user });
      },
      input: { receive: ({ client }, chunk) => client?.receive(chunk) },
      onDrained: ({ client }) => client?.onDrained(),
      onPeerDone: ({ client }) => client?.onPeerDone(),
      onInputEnd: ({ client, link }) => (client?.onInputEnd ? client.onInputEnd() : link.destroy()),
      onClosed: (visitor) => {
        inHandshake.delete(visitor);
        visitor.client?.close();
      },
    };
  }

  private admit(visitor: Visitor, login: Login | undefined): void {
    const { link } = visitor;
    visitor.client = this.node.plain.open(link, login);
    if (visitor.client !== undefined) return;
    link.send(cannotOpen, 0, cannotOpen.length);
    link.closeAfterSending();
  }

  /** `timeout` applies to them as on the TLS port. */
  private dropIdleHandshakes(): void {
    if (this.inHandshake.size === 0) return;
    const timeoutMs = this.node.configuration.get("timeout") * 1000;
    const nowMs = this.node.clock.monotonicMs();
    for (const { link, acceptedMs } of this.inHandshake) {
      link.noteLasting?.();
      if (timeoutMs > 0 && nowMs - acceptedMs > timeoutMs) link.destroy();
    }
  }
}

/** Returns a sentence if a plain port has the number of another port of this server. */
function findClash(configuration: Configuration): string | undefined {
  const names = [plainPorts.TCP, plainPorts.TLS, "port", "tls-port", "http-port"] as const;
  const ports = new Map<string, number>(names.map((name) => [name, configuration.get(name)]));
  if (configuration.get("cluster-enabled"))
    ports.set("the cluster bus", clusterOptions(configuration).busPort);
  for (const name of Object.values(plainPorts)) {
    const port = configuration.get(name);
    for (const [other, taken] of ports) {
      if (port !== 0 && port === taken && other !== name)
        return `${name} and ${other} must differ, but both are ${port}`;
    }
  }
  return undefined;
}
