/**
 * Defines the directives for the client ports, TLS, the HTTP port and REST. The comment on each one is its description
 * in the manual.
 */
import {
  enumeration,
  integer,
  memory,
  natural,
  optionalText,
  permissions,
  portNumber,
  range,
  textWhere,
  yesOrNo,
} from "../kinds.ts";
import { uint32Max } from "../numbers.ts";
import { isPrefixList } from "../site-prefixes.ts";
import { addresses } from "../special.ts";

/** Listening addresses and connections. */
export const networkDirectives = {
  /**
   * The addresses on which the server listens, where `*` means all interfaces and a leading `-` marks an address that
   * may be unavailable.
   */
  bind: addresses(["*", "-::*"]),
  /** The local IP address for outgoing connections, including those of `MIGRATE`; a host name is ignored. */
  "bind-source-addr": optionalText(),
  /** Refuses clients from other machines while the user `default` has no password. */
  "protected-mode": yesOrNo(true),
  /** The TCP port for clients, or 0 to open none. */
  port: integer(6379, portNumber, "port"),
  /** The path of a Unix socket on which the server accepts clients. */
  unixsocket: optionalText({ immutable: true }),
  /** The permissions of the `unixsocket` file, or 0 to leave them to the umask. */
  unixsocketperm: permissions(0, { immutable: true }),
  /** The group that owns the `unixsocket` file, by name or number. */
  unixsocketgroup: optionalText({ immutable: true }),
  /** Disconnects a client that has been idle for this long; 0 disables the timeout. */
  timeout: integer(0, natural, "seconds"),
  /** How long a connection may be silent before TCP probes whether the peer still exists; 0 disables the probes. */
  "tcp-keepalive": integer(300, natural, "seconds"),
  /** The maximum number of clients that may be connected at the same time. */
  maxclients: integer(10000, range(1n, uint32Max), "count"),
};

/** The REST routes of the HTTP port. */
export const restDirectives = {
  /** Lets clients send commands as REST requests to the HTTP port. */
  "http-rest": yesOrNo(false),
  /** A token that gives REST requests the rights of the user `default`. */
  "http-rest-token": optionalText({ sensitive: true }),
  /** A token that lets REST requests read keys and subscribe, as far as the user `default` may. */
  "http-rest-read-only-token": optionalText({ sensitive: true }),
  /** The origins of the web pages that may use a REST token (CORS), separated by spaces, or `*` for all. */
  "http-rest-origins": optionalText({
    schema: textWhere([
      (origins) => origins.split(" ").every((origin) => originForm.test(origin)),
      "origins",
    ]),
  }),
  /** The maximum number of commands in one REST request. */
  "http-rest-max-commands": integer(10000, range(1n, uint32Max), "count"),
};

/** Browsers send an origin in lower case and without a path, so any other form would never match. */
const originForm = /^(?:|\*|[a-z][a-z\d+.-]*:\/\/[a-z\d_.:[\]-]+)$/;

export const tlsDirectives = {
  /** The port for TLS clients, which is opened in addition to `port`; 0 opens none. */
  "tls-port": integer(0, portNumber, "port"),
  /** The file with the server's certificate, followed by any intermediate certificates. */
  "tls-cert-file": optionalText({ volatile: true }),
  /** The file with the private key for `tls-cert-file`. */
  "tls-key-file": optionalText({ volatile: true }),
  /** The password that decrypts `tls-key-file`. */
  "tls-key-file-pass": optionalText({ sensitive: true }),
  /** The certificate that the server presents when it connects to other servers, in place of `tls-cert-file`. */
  "tls-client-cert-file": optionalText({ volatile: true }),
  /** The file with the private key for `tls-client-cert-file`. */
  "tls-client-key-file": optionalText({ volatile: true }),
  /** The password that decrypts `tls-client-key-file`. */
  "tls-client-key-file-pass": optionalText({ sensitive: true }),
  /** A file with Diffie-Hellman parameters for DHE ciphers, which are otherwise chosen automatically. */
  "tls-dh-params-file": optionalText({ volatile: true }),
  /** The file with the certificates of the trusted authorities. */
  "tls-ca-cert-file": optionalText({ volatile: true }),
  /** A directory with the certificates of the trusted authorities, prepared with `openssl rehash`. */
  "tls-ca-cert-dir": optionalText({ volatile: true }),
  /**
   * Whether TLS clients must present a valid certificate; `optional` checks a certificate only if the client sends one.
   */
  "tls-auth-clients": enumeration("yes", ["no", "yes", "optional"]),
  /** Logs a TLS client in as the ACL user that this field of its certificate names. */
  "tls-auth-clients-user": enumeration("off", ["CN", "URI", "off"]),
  /** Accepts another server's certificate only if it contains one of these names, separated by spaces. */
  "tls-expected-peer-name": optionalText({
    schema: textWhere([(names) => /^( *[!-~][ -~]*)?$/.test(names), "peer-names"]),
  }),
  /** How often the server checks its certificate files and loads renewed ones; 0 disables the check. */
  "tls-auto-reload-interval": integer(0, natural, "seconds"),
  /** Makes a replica use TLS to its primary, and a sentinel on all connections that it opens. */
  "tls-replication": yesOrNo(false),
  /** Uses TLS on the cluster bus, for `MIGRATE` and for moving slots. */
  "tls-cluster": yesOrNo(false),
  /** The allowed versions of TLS, which are `"TLSv1.2 TLSv1.3"` unless you set others. */
  "tls-protocols": optionalText(),
  /** The allowed ciphers for TLS 1.2 and earlier, in place of the TLS library's defaults. */
  "tls-ciphers": optionalText(),
  /** The allowed cipher suites for TLS 1.3, in place of the TLS library's defaults. */
  "tls-ciphersuites": optionalText(),
  /** Chooses the cipher by the server's order of preference instead of the client's. */
  "tls-prefer-server-ciphers": yesOrNo(false),
  /** Lets clients resume a TLS session, from the cache or with a ticket, without a full handshake. */
  "tls-session-caching": yesOrNo(true),
  /** The maximum number of TLS sessions that the server caches. */
  "tls-session-cache-size": integer(20 * 1024, natural, "count"),
  /** How long a TLS session can be resumed. */
  "tls-session-cache-timeout": integer(300, natural, "seconds"),
};

/** Metrics and health checks. Redis does not have these. */
export const httpDirectives = {
  /** The port for health checks, metrics, REST and the dashboard, or 0 to open none. */
  "http-port": integer(0, portNumber, "port"),
  /** The addresses on which the HTTP port listens, written as for `bind`. */
  "http-bind": addresses(["127.0.0.1"]),
  /** Makes the HTTP port accept only TLS, with the node's certificate; it does not need `tls-port`. */
  "http-tls": yesOrNo(false),
  /**
   * Requires a certificate signed by `tls-ca-cert-file` from every HTTPS client, including health probes, but does not
   * log the client in.
   */
  "http-tls-auth-clients": yesOrNo(false),
  /** The maximum number of HTTP connections, beyond which requests get status 503. */
  "http-max-connections": integer(500, range(1n, uint32Max), "count"),
  /**
   * The maximum size of a request body for REST and for users logged in to the dashboard, beyond which the request gets
   * status 413.
   */
  "http-max-body-size": memory(16 * 1024 * 1024, range(4096n, 1024n ** 3n)),
  /** How long an HTTP client may stay idle, or take to send its headers or the next 16 KB of a body. */
  "http-timeout": integer(10, range(1n, uint32Max), "seconds"),
  /**
   * Who may read `/metrics` when `http-token` is not set: `acl` admits users who may run `INFO`, and `none` admits
   * everybody.
   */
  "http-auth": enumeration("acl", ["acl", "none"]),
  /** Serves the dashboard on the HTTP port. */
  "http-dashboard": yesOrNo(false),
  /** Additional host names under which browsers may open this node's dashboard, separated by spaces. */
  "http-dashboard-hosts": optionalText({
    schema: textWhere([(names) => /^[\w. -]*$/.test(names), "host-names"]),
  }),
  /** The prefixes of the sites that must report to this centre, in one argument and separated by commas or spaces. */
  "expected-sites": optionalText({ schema: textWhere([isPrefixList, "site-prefixes"]) }),
  /** The database in which a centre's dashboard and metrics look for the status records of its sites. */
  "http-sites-db": integer(0, natural, "count"),
  /** Adds metrics about the sites whose uplinks send to this server, which reveals their key prefixes. */
  "http-sites-metrics": yesOrNo(false),
  /** Makes `/metrics` require the header `Authorization: Bearer <token>`, and accept no other credentials. */
  "http-token": optionalText({ sensitive: true }),
};
