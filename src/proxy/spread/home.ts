import { ClientFlag, Client as Field } from "../../../assembly/abi.ts";
import type { BareNode } from "../../node/bare-node.ts";
import { type Client, ClientState } from "../../node/clients/client.ts";
import type { Profile } from "../owners/connection.ts";
import type { Request } from "./request.ts";
import type { Rule } from "./rules.ts";

/**
 * The local client object that represents a plain client on the node to which it is connected. It runs connection and
 * pub/sub commands, and produces the errors for commands that cannot run at all. Its replies go straight to the client,
 * so it may be used only when no forwarded command is outstanding.
 */
export class Home {
  /** Set to true whenever a command is passed to the local client. */
  hasRun = false;

  constructor(
    private readonly node: BareNode,
    readonly client: Client,
  ) {}

  get flags(): number {
    return this.node.engine.clientFlags(this.client.handle);
  }

  /** True while the local client has not finished its last command. */
  get isBusy(): boolean {
    return this.client.state !== ClientState.Ready || this.client.held.bytes > 0;
  }

  /** Returns the connection state that a forwarding link must have in order to run this client's commands. */
  profile(): Profile {
    const { engine } = this.node;
    const { handle, user = "default", password } = this.client;
    return {
      user,
      password,
      protocol: engine.clientWord(handle, Field.Protocol) === 3 ? 3 : 2,
      database: engine.clientWord(handle, Field.Database),
      noTouch: (this.flags & ClientFlag.NoTouch) !== 0,
    };
  }

  /**
   * Returns true if the user may not run the command here. The owner checks again, with its own rules for that user.
   */
  denies({ row }: Rule, request: Request): boolean {
    const { client, node } = this;
    if ((this.flags & ClientFlag.Restricted) === 0) return false;
    const database = node.engine.clientWord(client.handle, Field.Database);
    return node.access.dryRun(client.user, row, request.words(), database) !== undefined;
  }

  run(request: Request): void {
    this.receive(request.view());
  }

  receive(bytes: Uint8Array): void {
    this.hasRun = true;
    // `SpreadClient` has already counted these bytes, so avoid counting them twice.
    this.client.inputBytes -= bytes.length;
    this.node.execution.receive(this.client, bytes);
  }

  setFlag(flag: ClientFlag, isOn: boolean): void {
    this.node.engine.setClientFlag(this.client.handle, flag, isOn);
  }
}
