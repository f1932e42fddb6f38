/**
 * Lets a forwarding node withdraw commands that are held by a pause on the node that owns their keys. A server normally
 * drops a paused write when its client disconnects, but a link shared by many clients stays open. Simply closing that
 * link would leave it unknown whether the other clients' writes have run.
 */
import { latin1 } from "../base/bytes/bytes.ts";
import { plainEndingMsMax } from "../base/limits.ts";
import type { BareNode } from "../node/bare-node.ts";
import { ClientState } from "../node/clients/client.ts";
import { forwarderPrefix } from "../node/clients/plain-client.ts";

/**
 * The request to withdraw paused commands. It is a line of white space, so it needs no ACL permission, and every server
 * ignores it when parsing reaches it.
 */
export const recallRequest: Uint8Array = latin1(" \t  \t\t \t   \t\t\t \n");
/**
 * Confirms that none of the link's unanswered commands has run or will run. It is a RESP3 push message, which no script
 * can return.
 */
export const recallNotice = ">1\r\n+recalled\r\n";

/**
 * Answers recall requests on the node that owns the keys. A chunk of a value may happen to end with the same bytes as
 * the request. That is harmless, because the commands are merely sent again.
 */
export function grantRecalls({ execution, clients, system }: BareNode): void {
  execution.pausedInput.add(({ client, chunk }) => {
    if (!client.name.startsWith(forwarderPrefix)) return;
    if (Buffer.compare(chunk.subarray(-recallRequest.length), recallRequest) !== 0) return;
    clients.setState(client, ClientState.Closing);
    client.link.send(latin1(recallNotice), 0, recallNotice.length);
    // Let the forwarding node close the link. Closing it here right away could reset the connection before the notice
    // has been read.
    system.after(plainEndingMsMax, () => client.closed || clients.drop(client));
  });
}
