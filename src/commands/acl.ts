/** The command table's entry for ACL and its subcommands. */
import { family, helpRow, type RowSource } from "./row.ts";

const forAnyone = { flags: "noscript loading stale", complexity: "O(1)" };

function subcommand(
  name: string,
  arity: number,
  summary: string,
  more: Partial<RowSource> = {},
): RowSource {
  const flags = "admin noscript loading stale";
  return { name, arity, summary, flags, since: "6.0.0", complexity: "O(N) for N users", ...more };
}

const ofRules = {
  complexity: "O(N) for N rules",
  history: ["6.2.0: Patterns of channels.", "7.0.0: Selectors, and rights to read or write keys."],
};

export const aclCommands = family({ group: "server", categories: "", host: true }, [
  {
    name: "acl",
    arity: -2,
    since: "6.0.0",
    complexity: "Depends on subcommand.",
    summary: "Manages users and their rights",
    help: `
CAT [<category>]
    List all commands that belong to <category>, or all command categories
    when no category is specified.
DELUSER <username> [<username> ...]
    Delete a list of users.
DRYRUN <username> <command> [<arg> ...]
    Returns whether the user can execute the given command without executing the command.
GETUSER <username>
    Get the user's details.
GENPASS [<bits>]
    Generate a secure 256-bit user password. The optional \`bits\` argument can
    be used to specify a different size.
LIST
    Show users details in config file format.
LOAD
    Reload users from the ACL file.
LOG [<count> | RESET]
    Show the ACL log entries.
RESTTOKEN <username> <password>
    Return a token that gives REST requests the rights of the user.
SAVE
    Save the current config to the ACL file.
SETUSER <username> <attribute> [<attribute> ...]
    Create or modify a user with the specified attributes.
USERS
    List all the registered usernames.
WHOAMI
    Return the current connection username.`,
    subcommands: [
      subcommand("cat", -2, "Lists the categories, or the commands of one", {
        ...forAnyone,
        syntax: "[categoryname]",
      }),
      subcommand("deluser", -3, "Removes users and disconnects their clients", {
        complexity: "O(1) for each user and client",
        syntax: "username...",
      }),
      subcommand("dryrun", -4, "Checks whether a user may run a command", {
        since: "7.0.0",
        complexity: "O(1) for each rule",
        syntax: "username command [arg...]",
      }),
      subcommand("genpass", -2, "Returns a random password", {
        ...forAnyone,
        syntax: "[bits:integer]",
      }),
      subcommand("getuser", 3, "Shows the rules of a user", { ...ofRules, syntax: "username" }),
      helpRow("6.0.0"),
      subcommand("list", 2, "Shows all users as the lines of an ACL file"),
      subcommand("load", 2, "Replaces all users by those in the ACL file"),
      subcommand("log", -2, "Shows the latest refused commands and failed logins", {
        complexity: "O(N) for N entries",
        syntax: "[operation(count:integer | RESET)]",
      }),
      subcommand("resttoken", 4, "Returns a user's token for REST requests", {
        since: "255.255.255",
        complexity: "O(N) for N passwords",
        syntax: "username password",
      }),
      subcommand("save", 2, "Writes all users to the ACL file"),
      subcommand("setuser", -3, "Creates or changes a user", {
        ...ofRules,
        syntax: "username [rule...]",
      }),
      subcommand("users", 2, "Lists the names of all users"),
      subcommand("whoami", 2, "Returns the user of this connection", forAnyone),
    ],
  },
]);
