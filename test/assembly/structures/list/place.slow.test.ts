/** Changes in the middle of a list leave the same nodes as in redis-server. */
import { Session, startVerifyEngine } from "../../../support/engine/harness.ts";
import { asSent, limit, limits, listCommands } from "../../../support/engine/lists.ts";
import { sampleOf } from "../../../support/run/property.ts";
import { testSeed } from "../../../support/run/seed.ts";
import { testWithRedis } from "../../../support/servers/oracle.ts";
import { startServer } from "../../../support/servers/server.ts";

testWithRedis("list nodes are split and merged as in redis-server", async () => {
  const args = ["--enable-debug-command", "yes", "--rdbcompression", "no"];
  const server = await startServer({ real: true, args });
  try {
    const client = await server.connect({ binary: true });
    const instance = await startVerifyEngine();
    const session = new Session(instance!);
    const commands = await sampleOf(listCommands.map(asSent), 400 * limits.length);
    for (const [fill, threshold] of limits) {
      limit(instance!, fill, threshold);
      await client.call("config", "set", "list-max-listpack-size", String(fill));
      await client.call("debug", "quicklist-packed-threshold", `${threshold}b`);
      await client.call("flushall");
      session.call("flushall");
      for (const [i, command] of commands.splice(0, 400).entries()) {
        await client.call(...command.map((arg) => Buffer.from(arg, "latin1")));
        session.call(...command);
        const ours = session.call("dump", command[1]!);
        const real = (await client.call("dump", command[1]!)) as Uint8Array | null;
        const shown = real === null ? null : Buffer.from(real).toString("latin1");
        if (shown !== ours) {
          const text = command.map((arg) => arg.slice(0, 40)).join(" ");
          throw new Error(`seed ${testSeed}, fill ${fill} ${threshold}, command ${i}: ${text}`);
        }
      }
    }
    client.close();
  } finally {
    await server.stop();
  }
});
