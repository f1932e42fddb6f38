/** What `atoll restart` refuses before it asks a box of the previous release to restart. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { previousRelease } from "../../../../src/base/version.ts";
import { serveControl } from "../../../../src/box/control-socket.ts";
import { writeBoxFile } from "../../../../src/box/folder.ts";
import { newSecretText } from "../../../../src/secret/secret.ts";
import { atollCommand } from "../../../support/servers/server.ts";
import { boxOptions, boxRecord, folders } from "../../../support/site/box-folder.ts";

const newFolder = folders();
const utf16 = (text) => Buffer.from(text, "utf16le");
const secret = Buffer.from(`${newSecretText()}\n`);

test.each([
  ["an older member", "0.4.0, commit 1", {}, "b:7000 runs Atoll 0.4.0"],
  ["settings in UTF-16", previousRelease, { "site.conf": utf16("hz 20\n") }, "byte order mark"],
  [
    "a secret that PowerShell has appended",
    previousRelease,
    { "site.key": Buffer.concat([secret, utf16(newSecretText())]) },
    "zero bytes in line 2",
  ],
])("it refuses %s", async (_, release, files, reason) => {
  const directory = newFolder();
  for (const [name, bytes] of Object.entries({ "site.key": secret, ...files }))
    writeFileSync(join(directory, name), bytes, { mode: 0o600 });
  writeBoxFile(
    directory,
    { ...boxOptions(), secretFile: join(directory, "site.key") },
    boxRecord(),
  );
  const requests = [];
  const close = await serveControl(directory, async (request) => {
    if (request !== undefined) requests.push(request);
    const state = { version: previousRelease, boxes: [{ name: "b:7000", release }] };
    return { state, refusal: request && "the box has refused" };
  });
  const child = Bun.spawn([...atollCommand(), "restart", "--dir", directory], { stderr: "pipe" });
  const [code, text] = await Promise.all([child.exited, child.stderr.text()]).finally(close);
  expect([code, text, requests]).toEqual([1, expect.stringContaining(reason), []]);
});
