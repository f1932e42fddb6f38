/** Listens for Redis clients on TCP, TLS and Unix sockets. */
import { chmodSync, existsSync, unlinkSync } from "node:fs";
import { latin1 } from "../../base/bytes/bytes.ts";
import type { Logger } from "../../base/log.ts";
import { addressText } from "../../base/net/address.ts";
import { isLoopback } from "../../base/net/ip.ts";
import type { Configuration } from "../../config/configuration.ts";
import type { OpenSession } from "../../tls/session.ts";
import type { PolledLoop } from "../epoll/loop.ts";
import type { SocketAddress } from "../epoll/system-calls.ts";
import { pathBytes } from "../files/path.ts";
import { withUmask } from "../files/umask.ts";
import { codeOf, errorCodeText, systemErrorText } from "../system-error.ts";
import { acceptOn } from "./accept.ts";
import type { ClientHost } from "./client-host.ts";
import type { AcceptedSocket, ClientSocket, ClientSocketEvents } from "./client-socket.ts";
import { Connection } from "./connection.ts";
import { FirstByte, needsTls } from "./either-port.ts";
import { type Listening, listenOnAll, listenOnPath } from "./listen.ts";
import { openSocketFile } from "./socket-file.ts";
import { setSocketGroup } from "./socket-group.ts";
import { TlsSocket } from "./tls-socket.ts";

export const usualPorts = { TCP: "port", TLS: "tls-port" } as const;
export const plainPorts = { TCP: "cluster-plain-port", TLS: "cluster-plain-tls-port" } as const;
type PortKind = keyof typeof usualPorts;
type PortDirective = (typeof usualPorts | typeof plainPorts)[PortKind] | "cluster-sentinel-port";
type SocketKind = PortKind | "unix";
const portKinds: readonly PortKind[] = ["TCP", "TLS"];

export interface ListenerModules {
  readonly configuration: Configuration;
  readonly log: Logger;
  /** Our own epoll loop, which serves the sockets. If undefined, the runtime's event loop serves them. */
  readonly loop: PolledLoop | undefined;
  readonly openSession: OpenSession;
  /** For the port without TLS, with `cluster-secret-tls`. */
  readonly openEither?: (localIp: string) => OpenSession;
}

/**
 * A pair of client ports, with and without TLS, and the unix socket. Accepts or refuses connections and creates a
 * `Connection` for each socket.
 */
export class Listener<Client> {
  /** Number of connections so far, with those that were refused. */
  acceptedCount = 0;
  private readonly tcp: Listening[] = [];
  private unix: Listening | undefined;
  /** The file of `unixsocket`, which `close` removes. */
  private unixPath: string | undefined;
  private unixAddress = "";

  constructor(
    private readonly host: ClientHost<Client>,
    private readonly modules: ListenerModules,
    private readonly ports: Partial<Record<PortKind, PortDirective>> = usualPorts,
  ) {}

  /** Opens the configured ports and unix socket. Returns false if that fails; the reason is in the log. */
  open(): boolean {
    const { configuration, log } = this.modules;
    if (!this.openPorts()) return false;
    const path = configuration.get("unixsocket");
    if (path !== "" && !this.openUnix(path)) return false;
    if (this.tcp.length === 0 && this.unix === undefined) {
      log.warning("Configured to not listen anywhere, exiting.");
      return false;
    }
    return true;
  }

  /** Does the same without the unix socket. Both ports may be off. */
  openPorts(): boolean {
    const { log } = this.modules;
    const failed = portKinds.find((kind) => !this.openTcp(kind));
    if (failed === undefined) return true;
    const name = this.ports[failed];
    const label = this.ports === usualPorts ? failed : name;
    log.warning(`Failed listening on port ${this.portOf(failed)} (${label}), aborting.`);
    return false;
  }

  /** Opens `cluster-plain-socket`, if it is set. Returns false if that fails; the reason is in the log. */
  openPlainSocket(): boolean {
    const { configuration, log } = this.modules;
    const path = configuration.get("cluster-plain-socket");
    if (path === "") return true;
    const permissions = configuration.get("cluster-plain-socket-permissions");
    const group = configuration.get("cluster-plain-socket-group");
    try {
      this.unix = openSocketFile({ path, permissions, group }, () => this.listenAt(path));
      return true;
    } catch (reason) {
      log.warning(`Failed opening the plain socket ${path}: ${systemErrorText(reason)}`);
      return false;
    }
  }

  /** Changes to the configured ports and addresses. Keeps the old ones if that fails. */
  reopenTcp(): boolean {
    // The same address cannot be bound twice, so the old listeners are closed first and reopened if the new ones fail.
    for (const listening of this.tcp.splice(0)) listening.stop();
    return portKinds.every((kind) => this.openTcp(kind));
  }

  close(): void {
    for (const listening of this.tcp.splice(0)) listening.stop();
    this.unix?.stop();
    this.unix = undefined;
    if (this.unixPath === undefined) return;
    this.modules.log.notice("Removing the unix socket file.");
    const path = pathBytes(this.unixPath);
    if (existsSync(path)) unlinkSync(path);
    this.unixPath = undefined;
  }

  private portOf(kind: PortKind): number {
    const name = this.ports[kind];
    return name === undefined ? 0 : this.modules.configuration.get(name);
  }

  private openTcp(kind: PortKind): boolean {
    const { configuration, log } = this.modules;
    const port = this.portOf(kind);
    if (port === 0) return true;
    const allowHalfOpen = kind === "TCP" && this.host.onInputEnd !== undefined;
    const opened = listenOnAll(
      configuration.get("bind"),
      port,
      (options) =>
        this.acceptOn((socket) => Bun.listen({ ...options, allowHalfOpen, socket }), kind),
      (address, reason) =>
        log.warning(
          `Warning: Could not create server TCP listening socket ${address}: bind: ${reason}`,
        ),
    );
    this.tcp.push(...(opened ?? []));
    return opened !== undefined;
  }

  private openUnix(path: string): boolean {
    const { log, configuration } = this.modules;
    try {
      const file = pathBytes(path);
      if (existsSync(file)) unlinkSync(file);
      const permissions = configuration.get("unixsocketperm");
      // A socket with permissions of its own stays private until it has them.
      const mask = permissions === 0 ? process.umask() : 0o177;
      this.unix = withUmask(mask, () => this.listenAt(path));
      this.unixPath = path;
      const groupFault = setSocketGroup(
        file,
        configuration.get("unixsocketgroup"),
        "unixsocketgroup",
      );
      if (groupFault !== undefined) {
        log.warning(groupFault);
        return false;
      }
      if (permissions !== 0) chmodSync(file, permissions);
      return true;
    } catch (reason) {
      log.warning(`Failed opening Unix socket: bind: ${errorCodeText(codeOf(reason))}`);
      return false;
    }
  }

  private listenAt(path: string): Listening {
    const options = { allowHalfOpen: this.host.onInputEnd !== undefined };
    this.unixAddress = `${path}:0`;
    return this.acceptOn(
      (socket) => listenOnPath(path, (unix) => Bun.listen({ ...options, unix, socket })),
      "unix",
    );
  }

  private acceptOn(listen: Parameters<typeof acceptOn>[0], kind: SocketKind): Listening {
    const { loop, log } = this.modules;
    return acceptOn(listen, {
      loop,
      log,
      isUnix: kind === "unix",
      accept: (socket, remote, local) => this.accept(socket, { remote, local, kind }),
    });
  }

  /** Returns the receiver of the socket's events; undefined if the connection was refused and closed. */
  private accept(
    socket: AcceptedSocket,
    ends: ConnectionAddresses,
  ): ClientSocketEvents | undefined {
    const { host } = this;
    const { configuration, log } = this.modules;
    const unixSocket = ends.kind === "unix";
    const path = this.unixAddress;
    const remote = unixSocket ? path : addressText(ends.remote.address, ends.remote.port);
    const local = unixSocket ? path : addressText(ends.local.address, ends.local.port);
    this.acceptedCount++;
    if (log.shows("verbose")) log.verbose(`Accepted ${remote}`);
    const refusal = this.refusal(ends);
    // The reason can only be sent after a handshake. As in Redis, a server with too many clients does not start one.
    if (ends.kind === "TLS" ? this.isFull : refusal !== undefined) {
      this.refuse(socket, ends.kind === "TLS" ? undefined : refusal);
      return undefined;
    }
    const tls: TlsSocket | undefined =
      ends.kind === "TLS"
        ? this.secure(socket, ends, this.modules.openSession, () => {
            if (refusal === undefined) host.stats.connectionsReceived++;
            else this.refuse(tls as TlsSocket, refusal);
          })
        : undefined;
    const connection = new Connection(
      tls ?? socket,
      host,
      remote,
      local,
      unixSocket,
      tls !== undefined,
    );
    const client = host.open(connection);
    if (client === undefined) {
      log.warning("Error registering a new client: out of memory");
      connection.destroy();
      return undefined;
    }
    connection.client = client;
    if (tls === undefined) host.stats.connectionsReceived++;
    if (unixSocket) return connection;
    socket.setNoDelay(true);
    const keepAliveMs = configuration.get("tcp-keepalive") * 1000;
    // This takes four system calls, which a connection for a single request does not need.
    if (keepAliveMs > 0) connection.onLasting = () => socket.setKeepAlive(true, keepAliveMs);
    tls?.open(connection);
    return tls ?? this.either(connection, ends);
  }

  private either(connection: Connection<Client>, ends: ConnectionAddresses): ClientSocketEvents {
    const { configuration, openEither } = this.modules;
    if (openEither === undefined || configuration.get("cluster-secret-tls") === "no")
      return connection;
    const { socket } = connection;
    return new FirstByte(socket, connection, (isTls) => {
      if (isTls && configuration.get("cluster-secret-tls") !== "no") {
        const tls = this.secure(socket, ends, openEither(ends.local.address), () => {
          if (connection.pendingBytes > 0) connection.onDrain();
        });
        connection.socket = tls;
        tls.open(connection);
        return tls;
      }
      if (!needsTls(configuration, ends.remote.address, ends.local.address)) return connection;
      this.refuse(socket, needsTlsText);
      return undefined;
    });
  }

  private secure(
    socket: ClientSocket,
    { remote, local }: ConnectionAddresses,
    openSession: OpenSession,
    onEstablished: () => void,
  ): TlsSocket {
    const { log, loop } = this.modules;
    // The built-in library starts a session there.
    loop?.yieldToRuntime();
    return new TlsSocket(socket, {
      openSession,
      outbox: loop?.outbox,
      onEstablished,
      onFault: (reason, isEstablished) => {
        if (isEstablished) log.verbose(`Reading from client: ${reason}`);
        else
          log.warning(
            `Error accepting a client connection: ${reason} (addr=${addressText(remote.address, remote.port)} ` +
              `laddr=${addressText(local.address, local.port)})`,
          );
      },
    });
  }

  private refuse(socket: ClientSocket, reply: string | undefined): void {
    this.host.stats.connectionsRejected++;
    if (reply !== undefined) socket.write(latin1(reply), 0, reply.length);
    socket.end();
  }

  private get isFull(): boolean {
    const { host, modules } = this;
    const count = host.clientCount() + (host.busLinkCount?.() ?? 0);
    return count >= modules.configuration.get("maxclients");
  }

  /** Returns the error with which the connection must be refused, or undefined. */
  private refusal({ remote, kind }: ConnectionAddresses): string | undefined {
    const { host, modules } = this;
    if (this.isFull) {
      return host.busLinkCount?.() === undefined
        ? "-ERR max number of clients reached\r\n"
        : "-ERR max number of clients + cluster connections reached\r\n";
    }
    if (kind === "unix" || isLoopback(remote.address)) return undefined;
    const { configuration } = modules;
    // Sentinels of Redis have no protected mode by default, so some groups rely on certificates alone.
    const isCertified = kind === "TLS" && configuration.get("tls-auth-clients") === "yes";
    if (isCertified && configuration.mode === "sentinel") return undefined;
    const isProtected = configuration.get("protected-mode") && host.isOpenToAll();
    return isProtected ? protectedModeText : undefined;
  }
}

/** The two addresses of a connection. */
interface ConnectionAddresses {
  readonly remote: SocketAddress;
  readonly local: SocketAddress;
  readonly kind: SocketKind;
}

const needsTlsText =
  "-DENIED This node takes only TLS from other machines. Connect to the same port with TLS.\r\n";

const protectedModeText =
  "-DENIED Redis is running in protected mode because protected mode is enabled and no password is set " +
  "for the default user. Until that changes, only connections from the loopback interface are accepted. " +
  "To connect from elsewhere, do one of these: 1) send 'CONFIG SET protected-mode no' from this host " +
  "(and CONFIG REWRITE to keep it), if the port cannot be reached from the internet. 2) put " +
  "'protected-mode no' into the configuration file and restart. 3) start the server with " +
  "'--protected-mode no'. 4) set a password for the default user.\r\n";
