/**
 * Lets a release write its files, and packs them as a fixture for the tests in this folder, with what that release read
 * from its own data. Run it once for each release that adds to a format, and never write a fixture anew:
 *
 *   node build/run.mjs bun test/servers/formats/record.ts <executable of the release> <its commit>
 *
 * Then add the commit to `RELEASES` in `fixture.ts`.
 */
import { rmSync } from "node:fs";
import { Fixture } from "./fixture.ts";
import { backups, folders, home } from "./recording/release.ts";
import { recordServers } from "./recording/servers.ts";
import { recordSites, sites } from "./recording/sites.ts";
import { recordCluster, recordSentinel } from "./recording/up.ts";
import { recordUplink } from "./recording/uplink.ts";

try {
  await Fixture.write(process.argv[3]!, folders, {
    ...(await recordServers()),
    ...(await recordCluster()),
    sentinel: await recordSentinel(),
    sites: await recordSites(),
    uplink: await recordUplink(),
    backups,
  });
} finally {
  await sites.disposeAsync();
  rmSync(home, { recursive: true });
}
