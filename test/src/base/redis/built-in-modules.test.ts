/** What follows from each row of the table of built-in modules. */
import { expect, test } from "bun:test";
import { builtInModules } from "../../../../src/base/redis/built-in-modules.ts";
import { BackupRig } from "../../../support/tools/backups.ts";

const writes = {
  json: "JSON.SET json $ 1",
  timeseries: "TS.ADD timeseries 1 1",
  bf: "BF.ADD bf a",
};

test("a replica that has only announced JSON is named, and the client measures each type", async () => {
  await using rig = new BackupRig();
  const { server, client } = await rig.server();
  const replica = rig.adopt(await server.connect(), (each) => each.close());
  await replica.must("REPLCONF", "listening-port", 7, "capa", "atoll", "capa", "json");
  await replica.call("PSYNC", "?", -1);
  await server.untilLogged("succeeded", 30_000);
  for (const { group } of builtInModules) await client.must(...writes[group].split(" "));
  for (const values of ["time series", "Bloom filters"])
    await server.untilLogged(`hold the ${values} of this server: 127.0.0.1:7.`, 30_000);
  expect(server.log).not.toContain("JSON documents");

  const report = await rig.must(`cli -p ${server.port} --bigkeys`);
  for (const { group, typeName, measure } of builtInModules) {
    const size = await client.must(...measure[0].split(" "), group);
    expect(report).toContain(`Biggest ${typeName} found '"${group}"' has ${size} ${measure[1]}`);
  }
});
