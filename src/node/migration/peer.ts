/** Sends commands to another cluster node's client port, for slot migrations and other calls between nodes. */
import { peerReplyMsMax } from "../../base/limits.ts";
import type { Text } from "../../base/redis/reply.ts";
import type { Connect } from "../../resp/link.ts";
import { Link, type LinkModules, type OpenSocket } from "../../resp/link.ts";
import { isError, type Reply } from "../../resp/reply.ts";
import { type PeerParts, peerLogin } from "../access/secret-users.ts";
import type { NodeModules } from "../modules.ts";

/** Returns the AUTH command for other nodes, or undefined if they need none. */
export function peerCredentials(node: PeerParts): readonly string[] | undefined {
  const { user, password } = peerLogin(node);
  if (password === "") return undefined;
  return user === "" ? ["AUTH", password] : ["AUTH", user, password];
}

/** Returns true if the other node lacks this subcommand, or uses its name for something else, as later versions do. */
export function lacksSubcommand(reply: Reply): boolean {
  return isError(reply, /unknown subcommand|syntax error|only allowed for internal clients/i);
}

/**
 * A node that gets commands as from a client. If the connection is lost, the reply is an error that begins with IOERR.
 */
export class Peer {
  protected readonly link: Link;
  private isClosed = false;

  constructor(modules: LinkModules, connect: OpenSocket, idleMsMax = Infinity) {
    this.link = new Link({ idleMsMax }, modules, connect);
  }

  call(words: readonly Text[], done: (reply: Reply) => void): void {
    this.link.request(words, (reply) => {
      if (this.isClosed) return;
      done(
        reply.type === "loss" ? { type: "error", text: `IOERR ${reply.text}`, items: [] } : reply,
      );
    });
  }

  /** Open calls get no reply. */
  close(): void {
    this.isClosed = true;
    this.link.close();
  }
}

/** Another node, over a connection of its own. */
export class RemotePeer extends Peer {
  constructor(
    node: NodeModules & PeerParts,
    connect: Connect,
    { host, port }: { readonly host: string; readonly port: number },
    replyMsMax: number,
  ) {
    super(node, (events) => connect(host, port, events), replyMsMax);
    const credentials = peerCredentials(node);
    if (credentials === undefined) return;
    this.link.request(credentials, (reply) => {
      if (reply.type === "error") this.link.close(reply.text);
    });
  }
}

/** Sends one command to another node. */
export function callPeer(
  node: NodeModules & PeerParts,
  connect: Connect,
  address: { readonly host: string; readonly port: number },
  words: readonly Text[],
  done: (reply: Reply) => void,
): void {
  const peer = new RemotePeer(node, connect, address, peerReplyMsMax);
  peer.call(words, (reply) => {
    peer.close();
    done(reply);
  });
}
