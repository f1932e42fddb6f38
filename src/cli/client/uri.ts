/** Server addresses of the form `redis://[[user:]password@][host[:port]][/database][?name=value&...]`. */
import { withoutBrackets } from "../../base/net/address.ts";
import { PORT_MAX } from "../../base/net/ip.ts";
import { parseDuration } from "../../base/text/duration.ts";
import { integerOf } from "./options.ts";

export interface ServerAddress {
  tls?: true;
  user?: string;
  password?: string;
  host?: string;
  port?: number;
  database?: number;
  timeoutMs?: number;
  /** A line that names the parameters without effect. */
  warning?: string;
}

/** Returns what the URI has, or a text that says what is wrong with it. */
export function parseUri(uri: string): ServerAddress | string {
  const form = /^(?:redis|valkey)(s?):\/\/(?:([^@]*)@)?([^/?#]*)\/?([^?#]*)\??([^#]*)/is;
  const match = form.exec(uri);
  if (match === null) return "Invalid URI scheme";
  const [, secure, login, place = "", database = "", query = ""] = match;
  if (login !== undefined && /%.?$/s.test(login)) return "Incomplete URI encoding";
  if (login !== undefined && /%(?![0-9a-f]{2})/i.test(login)) {
    return "Illegal character in URI encoding";
  }
  if (place.includes("@")) return "Invalid URI: write an '@' in the password as %40";
  const [, host = "", port = ""] = /^(\[.*\]|[^:]*|.*?)(?::([^:]*))?$/s.exec(place) ?? [];
  if (!/^\d*$/.test(port) || Number(port) > PORT_MAX) return "Invalid port in the URI";
  const address: ServerAddress = {};
  const problem = readQuery(query, address);
  if (problem !== undefined) return problem;
  if (secure !== "") address.tls = true;
  if (login !== undefined) {
    const [, user, password = ""] = /^(?:([^:]*):)?(.*)$/s.exec(login) ?? [];
    if (user) address.user = decode(user);
    address.password = decode(password);
  }
  if (host !== "") address.host = withoutBrackets(host);
  if (port !== "") address.port = Number(port);
  if (database !== "") address.database = integerOf(database);
  return address;
}

/**
 * Libraries have many parameters of their own, so unknown ones are no error. Returns what is wrong with a known one.
 */
function readQuery(query: string, address: ServerAddress): string | undefined {
  const ignored: string[] = [];
  for (const parameter of query.split("&").filter((each) => each !== "")) {
    const [name = "", ...rest] = parameter.split("=");
    const value = decode(rest.join("="));
    const timeoutMs = name === "timeout" ? parseDuration(value, "s") : undefined;
    if (name === "password") address.password = value;
    else if (name === "user" || name === "username") address.user = value;
    else if (name === "db" || name === "database") {
      if (!/^\d+$/.test(value)) return "Invalid database in the URI";
      address.database = Number(value);
    } else if (timeoutMs !== undefined) {
      address.timeoutMs = timeoutMs;
    } else ignored.push(name);
  }
  if (ignored.length > 0) {
    address.warning = `Warning: these URI parameters are ignored: ${ignored.join(", ")}\n`;
  }
  return undefined;
}

function decode(text: string): string {
  return text.replace(/%([0-9a-f]{2})/gi, (_, digits) =>
    String.fromCharCode(Number.parseInt(digits, 16)),
  );
}
