/** The ACL command. */

import { Redis } from "../../../assembly/settings.ts";
import type { AclLogEntry } from "../../acl/log.ts";
import { packUser } from "../../acl/packed-user.ts";
import { makeRestToken } from "../../acl/rest-token.ts";
import {
  channelRules,
  commandRules,
  databaseRules,
  hasBlanks,
  keyRules,
  type Selector,
} from "../../acl/selector.ts";
import {
  acceptsPassword,
  describeUser,
  flagsOf,
  hashesOf,
  newUser,
  ruleFaultText,
  withRules,
} from "../../acl/user.ts";
import { latin1, untilZero } from "../../base/bytes/bytes.ts";
import { builtInModules } from "../../base/redis/built-in-modules.ts";
import {
  array,
  bulk,
  bulkMap,
  bulks,
  double,
  error,
  integer,
  nullValue,
  ok,
  type ReplyValue,
  set,
} from "../../base/redis/reply.ts";
import { categoryNames, findCategory } from "../../commands/flags.ts";
import { arityFits, rowsInCategory, statIndex } from "../../commands/table.ts";
import { announcedModules, reportsAtLeast } from "../../config/reported-version.ts";
import type { ShareRequest } from "../../resp/site-instructions.ts";
import { loadAclFile, saveAclFile } from "../access/stored-users.ts";
import { userNames, userRules } from "../access/user-lists.ts";
import type { HostReply } from "../host-command.ts";
import type { AnyNode } from "../node.ts";
import {
  type BareCall,
  container,
  type Handler,
  type HostCall,
  notAnInteger,
  outOfMemory,
  subcommandSyntaxError,
} from "./host-call.ts";

export const aclHandler: Handler<AnyNode> = container<AnyNode>({
  setuser: setUser,
  getuser: getUser,
  deluser: deleteUsers,
  list: ({ node }) => userRules.reply(node.access),
  users: ({ node }) => userNames.reply(node.access),
  whoami: ({ client }) => (client.user === undefined ? nullValue : bulk(client.user)),
  cat: listCategory,
  genpass: generatePassword,
  log,
  dryrun: dryRun,
  resttoken: restToken,
  load,
  save,
});

const failure = (message: string): ReplyValue => error(latin1(`ERR ${message}`));

const followsFromSecret = failure(
  "This user is defined by cluster-secret-users, and cannot be changed",
);

function setUser(call: HostCall<AnyNode>): HostReply {
  const { access, configuration } = call.node;
  const name = call.text(2);
  const rules = call.textsFrom(3);
  if (hasBlanks(name)) return failure("Usernames can't contain spaces or null characters");
  if (access.isNodesUser(name)) return followsFromSecret;
  const channelDefault = configuration.get("acl-pubsub-default");
  const present = access.storedUser(name) ?? newUser(channelDefault);
  const user = withRules(present, rules, channelDefault);
  if (!user.ok) return failure(ruleFaultText(user.error));
  const packed = packUser(user.value);
  const sizeFault = access.sizeFault(name, packed);
  if (sizeFault !== undefined) return failure(sizeFault);
  const request = (): ShareRequest => {
    // The site may have just deleted a shared user, whose old rules must not return.
    const base = describeUser(access.shared.has(name) ? newUser(channelDefault) : present).split(
      " ",
    );
    return { kind: "setUser", name, rules, base, channelDefault };
  };
  return (
    inSite(call, request, () => ok) ?? (access.setUser(name, user.value, packed) ? ok : outOfMemory)
  );
}

/** With `cluster-shared-users`, lets the box change the site's text. Otherwise returns undefined. */
function inSite(
  call: HostCall<AnyNode>,
  request: () => ShareRequest,
  reply: (changes: number) => ReplyValue,
): HostReply | undefined {
  const ask = call.node.cluster?.shareUsers;
  if (ask === undefined) return undefined;
  if (call.insideExec)
    return failure("With cluster-shared-users, users cannot be changed inside a transaction");
  return {
    kind: "later",
    begin: async (answer) => {
      const { refusal, lines } = await ask(request());
      answer(refusal === undefined ? reply(lines.length) : failure(refusal));
    },
  };
}

function getUser(call: BareCall): ReplyValue {
  const user = call.node.access.user(call.text(2));
  if (user === undefined) return nullValue;
  const [root, ...others] = user.selectors;
  const showsDatabases = user.selectors.some(({ databases }) => databases !== undefined);
  const fieldsOf = (selector: Selector) => selectorFields(selector, showsDatabases);
  return bulkMap([
    ["flags", set(flagsOf(user).map(bulk))],
    ["passwords", bulks(hashesOf(user))],
    ...fieldsOf(root),
    ["selectors", array(others.map((selector) => bulkMap(fieldsOf(selector))))],
  ]);
}

/** Only users with rules for databases have Valkey's field for them. */
function selectorFields(selector: Selector, showsDatabases: boolean): [string, ReplyValue][] {
  const fields: [string, ReplyValue][] = [
    ["commands", bulk(commandRules(selector).join(" "))],
    ["keys", bulk(keyRules(selector).join(" "))],
    ["channels", bulk(channelRules(selector).join(" "))],
  ];
  if (!showsDatabases) return fields;
  const [rule = "alldbs"] = databaseRules(selector);
  return [...fields, ["databases", bulk(rule === "resetdbs" ? "" : rule)]];
}

function deleteUsers(call: HostCall<AnyNode>): HostReply {
  const names = call.textsFrom(2);
  if (names.includes("default")) return failure("The 'default' user cannot be removed");
  if (names.some((name) => call.node.access.isNodesUser(name))) return followsFromSecret;
  const { access } = call.node;
  const request = (): ShareRequest => {
    const own = names.filter((name) => access.storedUser(name) && !access.shared.has(name));
    return { kind: "deleteUsers", names, own };
  };
  return (
    inSite(call, request, integer) ??
    integer(names.filter((name) => access.deleteUser(name)).length)
  );
}

function listCategory(call: BareCall): ReplyValue {
  if (call.count > 3) return subcommandSyntaxError(call);
  if (call.count === 2) {
    const shown = announcedModules(call.node.configuration);
    const hidden = builtInModules.filter((module) => !shown.includes(module));
    return bulks(categoryNames.filter((name) => !hidden.some((each) => each.category === name)));
  }
  const category = findCategory(call.word(2));
  if (category !== undefined) {
    const rows = rowsInCategory(category).filter((row) => call.node.commands.rowOf(statIndex(row)));
    return bulks(rows.map((row) => row.fullName));
  }
  return failure(`Unknown category '${untilZero(call.text(2)).slice(0, 128)}'`);
}

function generatePassword(call: BareCall): ReplyValue {
  if (call.count > 3) return subcommandSyntaxError(call);
  const bits = call.count === 3 ? call.integer(2) : 256;
  if (bits === undefined) return notAnInteger;
  if (bits > 0 && bits <= 4096) return bulk(call.node.system.randomHex(Math.ceil(bits / 4)));
  return failure(
    "ACL GENPASS argument must be the number of bits for the output password, a positive number up to 4096",
  );
}

function log(call: BareCall): ReplyValue {
  if (call.count > 3) return subcommandSyntaxError(call);
  const { access, clock } = call.node;
  if (call.word(2) === "reset") {
    access.log.clear();
    return ok;
  }
  const count = call.count === 3 ? call.integer(2) : 10;
  if (count === undefined) return notAnInteger;
  const entries = access.log.entries.slice(0, Math.max(0, count));
  return array(entries.map((entry) => entryReply(entry, clock.nowMs())));
}

/** The last three fields are those of Redis 7.2. */
function entryReply(entry: AclLogEntry, nowMs: number): ReplyValue {
  return bulkMap([
    ["count", integer(entry.count)],
    ["reason", bulk(entry.reason)],
    ["context", bulk(entry.context)],
    ["object", bulk(entry.object)],
    ["username", bulk(entry.username)],
    ["age-seconds", double(Math.floor(nowMs - entry.updatedMs) / 1000)],
    ["client-info", bulk(entry.clientInfo)],
    ["entry-id", integer(entry.id)],
    ["timestamp-created", integer(Math.floor(entry.createdMs))],
    ["timestamp-last-updated", integer(Math.floor(entry.updatedMs))],
  ]);
}

function dryRun(call: BareCall): ReplyValue {
  const { access, commands } = call.node;
  const name = call.text(2);
  if (access.user(name) === undefined) return failure(`User '${untilZero(name)}' not found`);
  const argv = call.argv.slice(3);
  const row = commands.lookupLine(argv);
  if (row === undefined) return failure(`Command '${untilZero(call.text(3))}' not found`);
  if (!arityFits(row, argv.length)) {
    return failure(`wrong number of arguments for '${row.fullName}' command`);
  }
  const refused = access.dryRun(name, row, argv, call.database);
  if (refused === undefined) return ok;
  const { reason, object } = refused;
  if (reason === "database")
    return bulk(`User ${name} has no permissions to access database ${object}`);
  const verb = reason === "command" ? "run" : "access";
  const who = reportsAtLeast(call.node.configuration, Redis.V7_2) ? `User ${name}` : "This user";
  return bulk(`${who} has no permissions to ${verb} the '${untilZero(object)}' ${reason}`);
}

function restToken(call: BareCall): ReplyValue {
  const { access } = call.node;
  const [name = "", password = ""] = call.textsFrom(2);
  const user = access.user(name);
  if (user?.passwords === "nopass") return failure("A REST token needs a user with a password");
  if (acceptsPassword(user, password)) return bulk(makeRestToken(name, password));
  access.onLoginFailed(call.client, "acl|resttoken", latin1(name), call.insideExec);
  return error("WRONGPASS invalid username-password pair or user is disabled.");
}

const noAclFile = failure(
  "This Redis instance is not configured to use an ACL file. You may want to specify users via the " +
    "ACL SETUSER command and then issue a CONFIG REWRITE (assuming you have a Redis configuration " +
    "file set) in order to store users in the Redis configuration.",
);

function load({ node }: BareCall): ReplyValue {
  if (node.configuration.get("aclfile") === "") return noAclFile;
  const errors = loadAclFile(node);
  return errors === undefined ? ok : failure(errors);
}

function save({ node }: BareCall): ReplyValue {
  if (node.configuration.get("aclfile") === "") return noAclFile;
  if (saveAclFile(node)) return ok;
  return failure(
    "There was an error trying to save the ACLs. Please check the server logs for more information",
  );
}
