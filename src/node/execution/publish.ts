import { Client as Field } from "../../../assembly/abi.ts";
import { ByteSink } from "../../base/bytes/byte-sink.ts";
import { outboxBytesMax } from "../../base/limits.ts";
import type { Client } from "../clients/client.ts";
import type { ExecutionParts, Router } from "./parts.ts";

const command = new ByteSink();

/**
 * Runs the engine's current command, a PUBLISH or SPUBLISH, and returns the number of receivers on this node. In a
 * cluster the router takes the message to the other nodes. Otherwise the replication stream takes it to the replicas.
 */
export function publishCurrent(
  { engine, publisher, journal }: Pick<ExecutionParts, "engine" | "publisher" | "journal">,
  router: Router | undefined,
  client: Client,
  isSharded: boolean,
): number {
  const { arguments: given, memory } = engine;
  const receivers = publisher.publishBytes(
    isSharded,
    memory.bytes,
    given.addressOf(1),
    given.lengthOf(1),
    given.addressOf(2),
    given.lengthOf(2),
  );
  if (router !== undefined) router.publish(isSharded);
  else if (journal.feedsReplicas) {
    command.append("*3\r\n");
    for (let index = 0; index < 3; index++) {
      command.append(`$${given.lengthOf(index)}\r\n`);
      command.appendPart(
        memory.bytes,
        given.addressOf(index),
        given.addressOf(index) + given.lengthOf(index),
      );
      command.append("\r\n");
    }
    journal.sendToReplicas(engine.clientWord(client.handle, Field.Database), command.bytes());
    command.clear(outboxBytesMax);
  }
  return receivers;
}
