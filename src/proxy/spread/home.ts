import { ClientFlag, Client as Field } from "../../../assembly/abi.ts";
import { acceptsPassword, isOpen } from "../../acl/user.ts";
import { latin1Text } from "../../base/bytes.ts";
import type { BareNode } from "../../node/bare-node.ts";
import { type Client, ClientState } from "../../node/clients/client.ts";
import type { Login } from "../../node/clients/plain-client.ts";
import type { Profile } from "./links.ts";
import type { Identity } from "./login.ts";
import type { Request } from "./request.ts";
import type { Rule } from "./rules.ts";

/**
 * A plain client's record on this node. It runs the commands about the connection and about channels, and gives the errors
 * of commands that cannot run at all. Its replies go straight to the client, so no forwarded command may be open.
 */
export class Home {
  /** Set by each command that it gets. */
  hasRun = false;
  /** The last login for each user that may succeed. Only a transaction has more than one at a time. */
  private readonly logins = new Map<string, Identity>();
  private identity: Identity;

  constructor(
    private readonly node: BareNode,
    readonly client: Client,
    login: Login | undefined,
  ) {
    this.identity = login === undefined ? anonymous : this.identityOf(login.user, login.password);
  }

  get flags(): number {
    return this.node.engine.clientFlags(this.client.handle);
  }

  /** True until its last command has run. */
  get isBusy(): boolean {
    return this.client.state !== ClientState.Ready || this.client.held.bytes > 0;
  }

  /** Returns the state that the client's commands must find on an owner. */
  profile(): Profile {
    const { engine } = this.node;
    const { handle, user = "default", authenticated } = this.client;
    const known = this.identity.user === user && authenticated ? this.identity : anonymous;
    this.identity = this.logins.get(user) ?? known;
    if ((this.flags & ClientFlag.Multi) === 0) this.logins.clear();
    return {
      user,
      password: this.identity.password,
      protocol: engine.clientWord(handle, Field.Protocol) === 3 ? 3 : 2,
      database: engine.clientWord(handle, Field.Database),
      noTouch: (this.flags & ClientFlag.NoTouch) !== 0,
    };
  }

  /** Returns true if the user may not run the command here. The owner checks again, with its own rules for that user. */
  denies({ row }: Rule, request: Request): boolean {
    const { client, node } = this;
    if ((this.flags & ClientFlag.Restricted) === 0) return false;
    const database = node.engine.clientWord(client.handle, Field.Database);
    return node.access.dryRun(client.user, row, request.words(), database) !== undefined;
  }

  run(rule: Rule | undefined, request: Request): void {
    const name = rule?.row.name;
    if (name === "auth" || name === "hello") this.noteLogin(name, request.words().map(latin1Text));
    else if (name === "reset") this.identity = anonymous;
    this.receive(request.view());
  }

  receive(bytes: Uint8Array): void {
    this.hasRun = true;
    // `SpreadClient` has counted them.
    this.client.inputBytes -= bytes.length;
    this.node.execution.receive(this.client, bytes);
  }

  setFlag(flag: ClientFlag, isOn: boolean): void {
    this.node.engine.setClientFlag(this.client.handle, flag, isOn);
  }

  /** Owners need the password, of which the node keeps only a hash. */
  private noteLogin(name: string, words: readonly string[]): void {
    let given = name === "auth" ? ["default", ...words.slice(1)].slice(-2) : [];
    for (let at = 2; name === "hello" && at < words.length; at += 2) {
      if (words[at]?.toLowerCase() === "auth") given = words.slice(++at, at + 2);
    }
    const [user = "", password = ""] = given;
    if (given.length === 2 && acceptsPassword(this.node.access.user(user), password))
      this.logins.set(user, this.identityOf(user, password));
  }

  /** A user without passwords accepts any, and each would get links of its own. */
  private identityOf(name: string, password: string | undefined): Identity {
    const user = this.node.access.user(name);
    return { user: name, password: user !== undefined && isOpen(user) ? null : password };
  }
}

const anonymous: Identity = { user: "default", password: null };
