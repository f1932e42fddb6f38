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
import { addresses } from "../special.ts";

/** Listening addresses and connections. */
export const networkDirectives = {
  bind: addresses(["*", "-::*"]),
  "bind-source-addr": optionalText(),
  "protected-mode": yesOrNo(true),
  port: integer(6379, portNumber, "port"),
  unixsocket: optionalText({ immutable: true }),
  unixsocketperm: permissions(0, { immutable: true }),
  unixsocketgroup: optionalText({ immutable: true }),
  timeout: integer(0, natural, "seconds"),
  "tcp-keepalive": integer(300, natural, "seconds"),
  maxclients: integer(10000, range(1n, uint32Max), "count"),
};

/** The REST routes of the HTTP port. */
export const restDirectives = {
  "http-rest": yesOrNo(false),
  "http-rest-token": optionalText({ sensitive: true }),
  "http-rest-read-only-token": optionalText({ sensitive: true }),
  "http-rest-origins": optionalText({
    schema: textWhere([
      (origins) => origins.split(" ").every((origin) => originForm.test(origin)),
      "origins",
    ]),
  }),
  "http-rest-max-commands": integer(10000, range(1n, uint32Max), "count"),
};

/** Browsers send an origin in lower case and without a path, so any other form would never match. */
const originForm = /^(?:|\*|[a-z][a-z\d+.-]*:\/\/[a-z\d_.:[\]-]+)$/;

export const tlsDirectives = {
  "tls-port": integer(0, portNumber, "port"),
  "tls-cert-file": optionalText({ volatile: true }),
  "tls-key-file": optionalText({ volatile: true }),
  "tls-key-file-pass": optionalText({ sensitive: true }),
  "tls-client-cert-file": optionalText({ volatile: true }),
  "tls-client-key-file": optionalText({ volatile: true }),
  "tls-client-key-file-pass": optionalText({ sensitive: true }),
  "tls-dh-params-file": optionalText({ volatile: true }),
  "tls-ca-cert-file": optionalText({ volatile: true }),
  "tls-ca-cert-dir": optionalText({ volatile: true }),
  "tls-auth-clients": enumeration("yes", ["no", "yes", "optional"]),
  "tls-auth-clients-user": enumeration("off", ["CN", "URI", "off"]),
  "tls-expected-peer-name": optionalText({
    schema: textWhere([(names) => /^( *[!-~][ -~]*)?$/.test(names), "peer-names"]),
  }),
  "tls-auto-reload-interval": integer(0, natural, "seconds"),
  "tls-replication": yesOrNo(false),
  "tls-cluster": yesOrNo(false),
  "tls-protocols": optionalText(),
  "tls-ciphers": optionalText(),
  "tls-ciphersuites": optionalText(),
  "tls-prefer-server-ciphers": yesOrNo(false),
  "tls-session-caching": yesOrNo(true),
  "tls-session-cache-size": integer(20 * 1024, natural, "count"),
  "tls-session-cache-timeout": integer(300, natural, "seconds"),
};

/** Metrics and health checks. Redis does not have these. */
export const httpDirectives = {
  "http-port": integer(0, portNumber, "port"),
  "http-bind": addresses(["127.0.0.1"]),
  "http-tls": yesOrNo(false),
  "http-tls-auth-clients": yesOrNo(false),
  "http-max-connections": integer(500, range(1n, uint32Max), "count"),
  "http-max-body-size": memory(16 * 1024 * 1024, range(4096n, 1024n ** 3n)),
  "http-timeout": integer(10, range(1n, uint32Max), "seconds"),
  "http-auth": enumeration("acl", ["acl", "none"]),
  "http-dashboard": yesOrNo(false),
  "http-dashboard-hosts": optionalText({
    schema: textWhere([(names) => /^[\w. -]*$/.test(names), "host-names"]),
  }),
  "http-sites-db": integer(0, natural, "count"),
  "http-sites-metrics": yesOrNo(false),
  "http-token": optionalText({ sensitive: true }),
};
