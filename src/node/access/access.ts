/** Manages a node's ACL users and the authentication of its clients. */
import { ClientFlag, Denial, DenialContext, Region } from "../../../assembly/abi.ts";
import { Redis } from "../../../assembly/settings.ts";
import { compileSelectors, keyPermits } from "../../acl/compile.ts";
import { aclFileLine, type Users } from "../../acl/files.ts";
import { AclLog, type Denied } from "../../acl/log.ts";
import { type PackedUser, packUser, unpackUser } from "../../acl/packed-user.ts";
import { allowsEverything } from "../../acl/selector.ts";
import { acceptsPassword, defaultUser, isOpen, mayListen, type User } from "../../acl/user.ts";
import { latin1Text } from "../../base/bytes/bytes.ts";
import { userBytesMax, usersBytesMax, usersShare } from "../../base/limits.ts";
import type { CommandRow } from "../../commands/row.ts";
import { reportsAtLeast } from "../../config/reported-version.ts";
import { type PermissionsHandle, unrestricted } from "../../engine/permissions.ts";
import { nodesUser } from "../../secret/derived.ts";
import { type Client, ClientState } from "../clients/client.ts";
import type { Commons } from "../commons.ts";
import { Observers } from "../observers.ts";
import type { Publisher } from "../pubsub/publisher.ts";
import type { SecretUsers } from "./secret-users.ts";
import { SharedUsers } from "./shared-users.ts";

interface Account {
  /** The user is kept in its compact string form until it is looked up by name, for example at a login. */
  user: User | PackedUser;
  readonly permissions: PermissionsHandle;
  /** The user's line in ACL LIST, once it has been asked for. */
  line?: string;
  /** What the user counts against the limit for all users. */
  readonly bytes: number;
}

/** What an account takes beside its name and rules. */
const bytesPerAccount = 256;

function countedBytes(name: string, user: PackedUser): number {
  return name.length + user.length + bytesPerAccount;
}

const garbagePerUser = 4;

function userOf({ user }: Account): User {
  return typeof user === "string" ? unpackUser(user) : user;
}

/**
 * Returns false if the user is gone or disabled, or has lost a password. Redis 7.4 keeps the clients of a user that
 * still exists, but operators of earlier versions of Redis revoke access in these ways.
 */
function keepsLogins(before: Account | undefined, after: Account | undefined): boolean {
  if (before === undefined || after === undefined) return false;
  const { isEnabled, passwords } = userOf(after);
  if (!isEnabled || passwords === "nopass") return isEnabled;
  const earlier = userOf(before).passwords;
  return earlier !== "nopass" && [...earlier].every((hash) => passwords.has(hash));
}

/** Returns true if the client has logged in with a password that follows from one of these secrets. */
function knowsSecret({ user, password }: Client, secret: SecretUsers): boolean {
  if (typeof password !== "string") return false;
  if (user === nodesUser) return acceptsPassword(secret.nodesUser, password);
  return (
    user === "default" &&
    acceptsPassword({ ...secret.nodesUser, ...secret.clients.fields }, password)
  );
}

/**
 * The users of this node, and which client is which user. The rules of a user are in `src/acl/`; the engine checks each
 * command against them.
 */
export class AccessControl {
  readonly log = new AclLog();
  readonly shared = new SharedUsers();
  /** Notified when a user has been changed or removed. */
  readonly changed = new Observers();
  /** Notified when `secretUsers` has changed. */
  readonly secretChanged = new Observers();
  /** Grows whenever a user is added, changed or removed. */
  changeCount = 0;
  /** Set by `setSecretUsers`. */
  secretUsers: SecretUsers | undefined;
  /** The garbage that work on users has left so far, in units of what a closed connection leaves. */
  garbage = 0;
  /** `default` as logins see it. A field, because each new connection needs it. */
  defaultUser = defaultUser("");
  private accounts = new Map<string, Account>([
    ["default", { user: this.defaultUser, permissions: unrestricted, bytes: 0 }],
  ]);
  private hasKeyPermits = false;
  /** The sum of the accounts' `bytes`. */
  private usersBytes = 0;
  /** That sum when the users were last loaded from a file, to which the limit does not apply. */
  private loadedBytes = 0;

  constructor(
    private readonly node: Commons,
    private readonly publisher: Publisher,
  ) {
    this.changed.add(() => this.changeCount++);
  }

  // Users.

  /** Returns the user as logins see it. */
  user(name: string): User | undefined {
    if (name === "default") return this.defaultUser;
    return this.isNodesUser(name) ? this.secretUsers?.nodesUser : this.storedUser(name);
  }

  /** Returns the user as its own rules define it, without what follows from the secret. */
  storedUser(name: string): User | undefined {
    const account = this.accounts.get(name);
    if (account === undefined) return undefined;
    account.user = userOf(account);
    return account.user;
  }

  private updateDefaultUser(): void {
    const user = this.storedUser("default") as User;
    const fields = user.passwords === "nopass" ? this.secretUsers?.clients.fields : undefined;
    this.defaultUser = { ...user, ...fields };
  }

  /** Returns the names of all users, sorted. */
  names(): string[] {
    const names = new Set(this.accounts.keys());
    return [...(this.secretUsers === undefined ? names : names.add(nodesUser))].sort();
  }

  /** Returns all users as files store them, sorted by name. */
  users(): Users {
    this.garbage += this.accounts.size * garbagePerUser;
    const names = [...this.accounts.keys()].sort();
    return new Map(names.map((name) => [name, userOf(this.account(name))]));
  }

  /**
   * Returns the lines of ACL LIST: all users as logins see them, sorted by name. A box asks for them after each change
   * of a user, so the lines of the other users are kept.
   */
  ruleLines(): string[] {
    return this.names().map((name) => {
      // These two change without getting a new account.
      if (name === "default" || this.isNodesUser(name))
        return aclFileLine(name, this.user(name) as User);
      const account = this.account(name);
      if (account.line === undefined) {
        this.garbage += garbagePerUser;
        account.line = aclFileLine(name, userOf(account));
      }
      return account.line;
    });
  }

  /** Returns true for the user that follows from the secret. No rule changes it. */
  isNodesUser(name: string | undefined): boolean {
    return name === nodesUser && this.secretUsers !== undefined;
  }

  /** Applies `cluster-secret-users`, and disconnects the clients that have logged in with a secret that is gone. */
  setSecretUsers(users: SecretUsers | undefined): void {
    if (users?.nodesPassword === this.secretUsers?.nodesPassword) return;
    // The name means another user from now on.
    if (users === undefined || this.secretUsers === undefined) {
      for (const client of this.node.clients)
        if (client.user === nodesUser) this.disconnect(client);
    }
    const before = this.secretUsers;
    if (before !== undefined && users !== undefined) {
      for (const client of this.node.clients)
        if (knowsSecret(client, before) && !knowsSecret(client, users)) this.disconnect(client);
    }
    this.secretUsers = users;
    this.updateClients("default");
    this.secretChanged.notify();
  }

  /** Adds or replaces a user. Returns false, and changes nothing, when memory is short. */
  setUser(name: string, user: User, packed = packUser(user)): boolean {
    const account = this.compile(name, user, packed);
    if (account === undefined) return false;
    const old = this.accounts.get(name);
    this.accounts.set(name, account);
    this.changeCount++;
    if (old === undefined) return true;
    this.updateClients(name);
    this.release([old]);
    return true;
  }

  /** Applies `requirepass`. Clients that have access keep it. */
  setDefaultPassword(password: string): void {
    (this.storedUser("default") as User).passwords = defaultUser(password).passwords;
    this.updateClients("default");
  }

  /** Removes a user other than `default`, and disconnects its clients. Returns false if there is no such user. */
  deleteUser(name: string): boolean {
    const account = this.accounts.get(name);
    if (account === undefined) return false;
    for (const client of this.node.clients) if (client.user === name) this.disconnect(client);
    this.accounts.delete(name);
    this.release([account]);
    this.changed.notify();
    return true;
  }

  /**
   * Replaces all users; `default` must be among them. Clients stay connected if their logins and subscriptions
   * are still allowed. Before Redis 7.4, only those of `default` stay, and other nodes.
   * Returns false, and changes nothing, when memory is short.
   */
  replaceUsers(users: Users): boolean {
    const accounts = new Map<string, Account>();
    for (const [name, user] of users) {
      const account = this.compile(name, user, packUser(user));
      if (account === undefined) {
        this.release(accounts.values());
        return false;
      }
      accounts.set(name, account);
    }
    const old = this.accounts;
    this.accounts = accounts;
    this.updateDefaultUser();
    const keepsClients = reportsAtLeast(this.node.configuration, Redis.V7_4);
    for (const client of this.node.clients) {
      const { user } = client;
      if (user === undefined || this.isNodesUser(user)) continue;
      const stays =
        user === "default" || (keepsClients && keepsLogins(old.get(user), accounts.get(user)));
      if (stays) this.updateClient(client, user);
      else this.disconnect(client);
    }
    this.changed.notify();
    this.release(old.values());
    this.loadedBytes = this.usersBytes;
    return true;
  }

  private account(name: string): Account {
    return this.accounts.get(name) as Account;
  }

  private compile(name: string, user: User, packed: PackedUser): Account | undefined {
    this.garbage += garbagePerUser;
    const permissions = this.addPermissions(name, user);
    if (permissions === undefined) return undefined;
    const bytes = countedBytes(name, packed);
    this.usersBytes += bytes;
    return { user: packed, permissions, bytes };
  }

  private addPermissions(name: string, user: User): PermissionsHandle | undefined {
    if (user.selectors.some(allowsEverything)) return unrestricted;
    const { engine } = this.node;
    // Not at the start, which most servers would pay for without need.
    if (!this.hasKeyPermits) engine.permissions.setKeyPermits(keyPermits());
    this.hasKeyPermits = true;
    return engine.permissions.add(compileSelectors(user.selectors, name));
  }

  private release(accounts: Iterable<Account>): void {
    for (const { permissions, bytes } of accounts) {
      this.node.engine.permissions.remove(permissions);
      this.usersBytes -= bytes;
    }
  }

  /** Returns why a client may not give a user these rules, if they would take too much memory. */
  sizeFault(name: string, user: PackedUser): string | undefined {
    const bytes = countedBytes(name, user);
    const addedBytes = bytes - (this.accounts.get(name)?.bytes ?? 0);
    if (addedBytes <= 0) return undefined;
    if (bytes > userBytesMax) return `The name and rules of a user may take ${userBytesMax} bytes`;
    const shareBytes = Math.floor(this.node.diagnostics.memoryWatch.budgetBytes * usersShare);
    const bytesMax = Math.min(shareBytes, usersBytesMax);
    // Existing users get some more room, so that they can still be disabled or get another password.
    const allowedBytes = this.accounts.has(name)
      ? Math.max(bytesMax, this.loadedBytes) + bytesMax / 8
      : bytesMax;
    if (this.usersBytes + addedBytes <= allowedBytes) return undefined;
    return `All users together may take ${bytesMax} bytes on this node. Remove some with ACL DELUSER`;
  }

  // Clients.

  /** Makes the client the default user, as at the start of a connection. */
  logOut(client: Client): void {
    client.password = null;
    this.assign(client, "default", isOpen(this.defaultUser));
  }

  /** Returns false, and changes nothing, if name or password is wrong, or the user is disabled. */
  logIn(client: Client, name: string, password: string): boolean {
    const user = this.user(name);
    if (user === undefined || !acceptsPassword(user, password)) return false;
    this.admit(client, name, user, password);
    return true;
  }

  /** For a client whose certificate or token has this name. Returns false if the user is missing or disabled. */
  logInWithoutPassword(client: Client, name: string, knownPassword?: string): boolean {
    const user = this.user(name);
    if (user?.isEnabled !== true) return false;
    this.admit(client, name, user, knownPassword);
    return true;
  }

  private admit(client: Client, name: string, user: User, password: string | undefined): void {
    // A user without passwords accepts any, so the one that was given means nothing to other nodes.
    client.password = isOpen(user) ? null : password;
    this.assign(client, name, true);
  }

  /** Exempts a client of the server itself from all rules: the link to the primary, or the reader of a file. */
  trust(client: Client): void {
    this.assign(client, undefined, true);
  }

  private assign(client: Client, name: string | undefined, authenticated: boolean): void {
    const { engine } = this.node;
    client.user = name;
    client.authenticated = authenticated;
    const needsAuth = !authenticated && !isOpen(this.defaultUser);
    engine.setClientFlag(client.handle, ClientFlag.NeedsAuth, needsAuth);
    engine.permissions.assign(client.handle, this.permissionsOf(name));
  }

  private permissionsOf(name: string | undefined): PermissionsHandle {
    return name === undefined || this.isNodesUser(name)
      ? unrestricted
      : this.account(name).permissions;
  }

  private updateClients(name: string): void {
    if (name === "default") this.updateDefaultUser();
    for (const client of this.node.clients)
      if (client.user === name) this.updateClient(client, name);
    this.changed.notify();
  }

  private updateClient(client: Client, name: string): void {
    const user = this.user(name) as User;
    if (this.mayKeepSubscriptions(client, user)) this.assign(client, name, client.authenticated);
    else this.disconnect(client);
  }

  private mayKeepSubscriptions(client: Client, user: User): boolean {
    const { channels, shardChannels, patterns } = this.publisher;
    return [channels, shardChannels, patterns].every((topics) =>
      topics.listOf(client).every((name) => mayListen(user, name, topics === patterns)),
    );
  }

  private disconnect(client: Client): void {
    client.password = null;
    this.assign(client, "default", false);
    this.publisher.forget(client);
    // In a site, a client that deletes its own user waits for the majority.
    const awaitsDeletion =
      client.state === ClientState.Blocked && client.hostCommand === "acl|deluser";
    if (awaitsDeletion || client === this.node.clients.call.client) client.closeAfterReply = true;
    else this.node.clients.drop(client);
  }

  // Denials.

  /**
   * Checks whether a user may run a command in a database; user and command must exist. Returns undefined if so, and
   * otherwise what is refused. A command that is too large for the engine's memory counts as refused.
   */
  dryRun(
    name: string | undefined,
    row: CommandRow,
    argv: readonly Uint8Array[],
    database: number,
  ): Pick<Denied, "reason" | "object"> | undefined {
    const permissions = this.permissionsOf(name);
    if (permissions === unrestricted) return undefined;
    const { denial = Denial.Command, argument = 0 } =
      this.node.engine.permissions.check(permissions, argv, database) ?? {};
    return denial === Denial.None ? undefined : refusal(denial, row, argv[argument] as Uint8Array);
  }

  /** Logs a command that the engine has refused. `KeyEvent.Denied` describes the arguments. */
  onDenied(client: Client, details: number, argument: Uint8Array): void {
    const row = this.node.commands.rowOf(details >>> 16) as CommandRow;
    const context: DenialContext = (details >>> 8) & 0xff;
    // The client may have sent more commands since.
    let command = context === DenialContext.Exec ? "exec" : row.fullName;
    if (context === DenialContext.Script) command = client.hostCommand;
    this.addToLog({
      ...refusal(details & 0xff, row, argument),
      context: contextNames[context],
      username: client.user ?? "",
      clientInfo: this.node.clients.describe(client).replace(/ cmd=\S+/, ` cmd=${command}`),
    });
  }

  /** Logs a wrong password. `object` is the command's name as the client has sent it. */
  onLoginFailed(client: Client, object: string, name: Uint8Array, insideExec: boolean): void {
    const username = latin1Text(name.subarray(0, Region.DeniedName));
    const context = insideExec ? "multi" : "toplevel";
    this.addToLog({
      reason: "auth",
      context,
      object,
      username,
      clientInfo: this.node.clients.describe(client),
    });
  }

  addToLog(denied: Denied): void {
    const { clock, configuration } = this.node;
    this.log.add(denied, clock.nowMs(), configuration.get("acllog-max-len"));
  }
}

const contextNames = {
  [DenialContext.TopLevel]: "toplevel",
  [DenialContext.Multi]: "multi",
  [DenialContext.Exec]: "multi",
  [DenialContext.Script]: "lua",
} as const;

function refusal(denial: Denial, row: CommandRow, argument: Uint8Array) {
  if (denial === Denial.Command) return { reason: "command", object: row.fullName } as const;
  if (denial === Denial.Database) {
    return { reason: "database", object: latin1Text(argument) || row.fullName } as const;
  }
  return {
    reason: denial === Denial.Key ? "key" : "channel",
    object: latin1Text(argument),
  } as const;
}
