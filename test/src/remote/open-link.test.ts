import { expect, test } from "bun:test";
import { closedByServer, openLink } from "../../../src/remote/open-link.ts";
import { newSecretText } from "../../../src/secret/secret.ts";
import { freePort } from "../../support/run/ports.ts";
import { until } from "../../support/servers/server.ts";
import { BackupRig } from "../../support/tools/backups.ts";

const host = "127.0.0.1";

test("a refused connection gives a lost link, with the system's text", async () => {
  const link = await openLink({ host, port: freePort() }, {});
  expect(link).toMatchObject({
    hasOpened: false,
    loss: { code: "dropped", text: "Connection refused" },
  });
});

test("a link that the server closes reports that", async () => {
  const socket = { open: (each: Bun.Socket) => void each.end("+bye\r\n"), data() {} };
  using server = Bun.listen({ hostname: host, port: 0, socket });
  const heard: string[] = [];
  const hear = ({ text }: { text: string }) => void heard.push(text);
  const link = await openLink({ host, port: server.port }, { onMessage: hear, onLoss: hear });
  await until(() => link.loss !== undefined);
  expect([link.hasOpened, heard]).toEqual([true, ["bye", closedByServer]]);
});

test("--secret-file names what to do with a server that has no TLS", async () => {
  await using rig = new BackupRig();
  await Bun.write(rig.path("site.key"), newSecretText());
  const socket = { data: (each: Bun.Socket) => void each.end("-ERR unknown command\r\n") };
  using server = Bun.listen({ hostname: host, port: 0, socket });
  for (const line of [`cli -p ${server.port} ping`, `backup ${host}:${server.port} target`])
    expect(await rig.run(line.replace(" ", " --secret-file site.key "))).toContain(
      "a different secret, or no TLS",
    );
});
