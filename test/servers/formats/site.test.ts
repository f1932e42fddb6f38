/**
 * Tests compatibility with `site.json`, which records what the first release with sites stored, derived and sent.
 * Clients keep using the derived password. Never regenerate
 * the file.
 */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { matchFolder } from "../../../src/box/folder.ts";
import { clientsPassword, nodesPassword } from "../../../src/secret/derived.ts";
import { SealedLink } from "../../../src/secret/sealed.ts";
import { hex, Secret } from "../../../src/secret/secret.ts";
import { boxOptions, folders } from "../../support/site/box-folder.ts";
import recorded from "./site.json";

const newFolder = folders();
const secret = new Secret(recorded.secret);
const { record } = recorded.boxFile;

/** Plays the connecting side to a listening one that has the random number of the recording. Returns the record. */
function replay(purpose: string, site: string): Uint8Array {
  const options = { secrets: [secret], purpose, site, recordBytesMax: 10_000 };
  const link = new SealedLink({ role: "listening", ...options });
  const { connecting, listening } = recorded[purpose];
  link.hello.set(Buffer.from(listening[0]!, "hex").subarray(5), 5);
  const [hello, offer, message] = connecting.map((each) => link.receive(Buffer.from(each, "hex")));
  expect([hex(hello!.reply!).length, hex(offer!.reply!)]).toEqual([
    listening[0]!.length,
    listening[1]!,
  ]);
  return message!.records[0]!;
}

test("a secret gives the same passwords and fingerprint", () => {
  expect(recorded).toMatchObject({
    clientsPassword: clientsPassword(secret),
    nodesPassword: nodesPassword([secret], record.site.id),
    fingerprint: secret.fingerprint,
  });
});

test("the record of a box is read", () => {
  const directory = newFolder();
  writeFileSync(join(directory, "atoll-box.json"), JSON.stringify(recorded.boxFile));
  expect(matchFolder(directory, boxOptions())).toMatchObject(record);
});

test("a link of the closed bus is accepted", () => {
  expect(Buffer.from(replay("bus", record.site.id)).toString()).toBe("a message");
});
