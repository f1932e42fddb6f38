/** The filters of CLIENT LIST and CLIENT KILL: those of Redis 8.8 and Valkey 9.1. */

import { ClientFlag, Client as Field } from "../../../assembly/abi.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import { splitAddress } from "../../base/net/address.ts";
import { error, type ReplyValue } from "../../base/redis/reply.ts";
import type { Client, ClientKind } from "../clients/client.ts";
import { flagLetters } from "../clients/registry.ts";
import { type BareCall, parseNumber, syntaxError } from "./host-call.ts";

type Test = (client: Client) => boolean;

/** Returns the test for a filter's value, or an error text. `title` is the filter's name in capitals. */
type Filter = (value: string, call: BareCall, title: string) => Test | string;

const kinds: ReadonlyMap<string, ClientKind> = new Map([
  ["normal", "normal"],
  ["pubsub", "pubsub"],
  ["replica", "replica"],
  ["slave", "replica"],
  ["master", "master"],
  ["primary", "master"],
  ["tunnel", "tunnel"],
]);

/** The letters of Valkey, and F for a tunnel. No client of Atoll has some of them. */
const knownFlags = /^[OSMFPxbtRBdcuAUreTIiEN]*$/;

/** Each of these has a form with `NOT-`. */
const properties: Readonly<Record<string, Filter>> = {
  type(value) {
    const kind = kinds.get(value.toLowerCase());
    if (kind === undefined) return `Unknown client type '${value}'`;
    return (client) => client.kind === kind;
  },
  addr: (value) => (client) => client.link.remoteAddress === value,
  laddr: (value) => (client) => client.link.localAddress === value,
  ip: (value) => (client) => splitAddress(client.link.remoteAddress).host === value,
  user(value, { node }) {
    if (node.access.user(value) === undefined) return `No such user '${value}'`;
    return (client) => client.user === value;
  },
  name: (value) => (client) => value !== "" && client.name === value,
  "lib-name": (value) => (client) => value !== "" && client.libraryName === value,
  "lib-ver": (value) => (client) => value !== "" && client.libraryVersion === value,
  db(value, { node }, title) {
    const index = parseNumber(value);
    const count = node.engine.databaseCount;
    if (index === undefined) return `${title} is not an integer or out of range`;
    if (index < 0 || index >= count) return `${title} number should be between 0 and ${count - 1}`;
    return (client) => node.engine.clientWord(client.handle, Field.Database) === index;
  },
  flags(value, { node }, title) {
    if (!knownFlags.test(value)) return unknownLetters("flags", value, title);
    const wanted = [...new Set(value)];
    return (client) => {
      const letters = flagLetters(client, node.engine.clientFlags(client.handle));
      return wanted.every((letter) => letters.includes(letter));
    };
  },
  capa(value, { node }, title) {
    if (!/^r*$/.test(value)) return unknownLetters("capa", value, title);
    return ({ handle }) =>
      value === "" || (node.engine.clientFlags(handle) & ClientFlag.Redirects) !== 0;
  },
};

function unknownLetters(what: string, value: string, title: string): string {
  const filter = title.startsWith("NOT-") ? title : "provided";
  return `Unknown ${what} found in the ${filter} filter: ${value}`;
}

function negated(filter: Filter): Filter {
  return (value, call, title) => {
    const test = filter(value, call, title);
    return typeof test === "string" ? test : (client) => !test(client);
  };
}

/** Returns a filter for clients of which this time was at least so many seconds ago. */
function olderThan(time: "createdMs" | "lastActiveMs"): Filter {
  return (value, { node }, title) => {
    const seconds = parseNumber(value);
    if (seconds === undefined) return `${title.toLowerCase()} is not an integer or out of range`;
    if (seconds < 1) return `${title.toLowerCase()} should be greater than 0`;
    const latestMs = node.clock.monotonicMs() - seconds * 1000;
    return (client) => client[time] <= latestMs;
  };
}

function skipMe(value: string, call: BareCall): Test | string {
  const word = value.toLowerCase();
  if (word !== "yes" && word !== "no") return "syntax error";
  return (client) => word === "no" || isOther(client, call);
}

/** A client would end with the tunnel that carries it. */
function isOther(client: Client, call: BareCall): boolean {
  return client !== call.client && client !== call.client.link.carrier;
}

const filters: ReadonlyMap<string, Filter> = new Map([
  ...Object.entries(properties),
  ...Object.entries(properties).map(([name, filter]) => [`not-${name}`, negated(filter)] as const),
  ["maxage", olderThan("createdMs")],
  ["idle", olderThan("lastActiveMs")],
  ["skipme", skipMe],
]);

/** These filters take a list of values. */
const ID_FILTERS: ReadonlySet<string> = new Set(["id", "not-id"]);

const failure = (text: string): ReplyValue => error(latin1(`ERR ${text}`));

/**
 * Returns the clients that pass all filters of the command, or an error. With `ID` they are in the order of its values.
 * If a filter is repeated, the last one counts; but each one with `NOT-` does.
 */
export function filterClients(call: BareCall, command: "list" | "kill"): Client[] | ReplyValue {
  const { clients } = call.node;
  const tests = new Map<string | number, Test>();
  if (command === "kill") tests.set("skipme", (client) => isOther(client, call));
  // To a plain client this node is the whole server, so each client has one entry, on the node that it is connected to.
  if (call.client.plain !== undefined) tests.set("plain", ({ isForwarded }) => !isForwarded);
  let ids: number[] | undefined;
  for (let at = 2; at < call.count;) {
    const name = call.word(at++);
    if (at === call.count) return syntaxError;
    if (ID_FILTERS.has(name)) {
      const given = parseIds(call, at, command === "list" && name === "id");
      if (typeof given === "string") return failure(given);
      const named = new Set(given);
      if (name === "id") ids = command === "list" ? given : [...named];
      else tests.set(at, (client) => !named.has(client.id));
      at += given.length;
    } else {
      const test = filters.get(name)?.(call.text(at++), call, name.toUpperCase()) ?? "syntax error";
      if (typeof test === "string") return failure(test);
      tests.set(name.startsWith("not-") ? at : name, test);
    }
  }
  const all = [...tests.values()];
  const candidates = ids?.flatMap((id) => clients.get(id) ?? []) ?? [...clients];
  return candidates.filter((client) => all.every((test) => test(client)));
}

/** Reads the numbers from argument `first` on. CLIENT LIST ID takes any number, and has an error of its own. */
function parseIds(call: BareCall, first: number, isListed: boolean): number[] | string {
  const ids: number[] = [];
  for (let id = call.integer(first); id !== undefined; id = call.integer(first + ids.length)) {
    ids.push(id);
  }
  if (!isListed) {
    return ids.length > 0 && ids.every((id) => id > 0) ? ids : "client-id should be greater than 0";
  }
  const end = first + ids.length;
  const isComplete =
    end === call.count || filters.has(call.word(end)) || ID_FILTERS.has(call.word(end));
  return ids.length > 0 && isComplete ? ids : "Invalid client ID";
}
