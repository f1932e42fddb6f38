import { expect, test } from "bun:test";
import { chownSync, existsSync, mkdirSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { atollVersion } from "../../../src/base/version.ts";
import { askBox, type ControlReply, serveControl } from "../../../src/box/control-socket.ts";
import { sparePath } from "../../../src/io/net/box-socket.ts";
import type { OperatorRequest } from "../../../src/keeper/effects.ts";
import { missingMount, mountDisk, remount, unmount } from "../../support/faults/small-disk.ts";
import { unless } from "../../support/run/needs.ts";
import { folders } from "../../support/site/box-folder.ts";

const newFolder = folders();
const long = "é".repeat(200_000);
const echo = async (operatorRequest: OperatorRequest | undefined) =>
  ({ refusal: operatorRequest?.kind ?? long, state: { version: atollVersion } }) as ControlReply;

test("the socket works under a long path, replaces an old one, and is only for its owner", async () => {
  const directory = join(newFolder(), "long name é".repeat(20));
  mkdirSync(directory);
  writeFileSync(join(directory, "atoll-box.sock"), "");
  const close = await serveControl(directory, echo);
  expect(statSync(join(directory, "atoll-box.sock")).mode & 0o777).toBe(0o600);
  expect(await askBox(directory, { kind: "leave" })).toMatchObject({ refusal: "leave" });
  expect(await askBox(directory)).toMatchObject({ refusal: long });
  close();
  expect(readdirSync(directory)).toEqual([]);
  expect(await askBox(directory)).toMatchObject({ isDown: true });
});

test("a request of a later version is not taken for another one", async () => {
  const directory = newFolder();
  const close = await serveControl(directory, echo);
  const reply = await askBox(directory, { kind: "grow" } as unknown as OperatorRequest);
  expect(reply).toMatchObject({
    isDown: false,
    problem: expect.stringContaining("cannot be asked"),
  });
  close();
});

test("a box whose release is too old gets no request, and the tool says what to do", async () => {
  const directory = newFolder();
  const requests = [];
  const close = await serveControl(directory, async (request) => {
    requests.push(request);
    return { state: { version: "0.4.0" } };
  });
  expect(await askBox(directory, { kind: "restart" })).toEqual({
    isDown: false,
    problem: expect.stringMatching(/runs Atoll 0\.4\.0, .* stop them all with atoll down/),
  });
  expect(requests).toEqual([undefined]);
  close();
});

unless(missingMount, test)(
  "a read-only disk has its socket elsewhere, but no stranger's",
  async () => {
    const directory = mountDisk(4096);
    try {
      const closeFirst = await serveControl(directory, echo);
      remount(directory, "ro");
      closeFirst();
      const close = await serveControl(directory, echo);
      const spare = sparePath(directory);
      expect(statSync(spare).mode & 0o777).toBe(0o600);
      expect(await askBox(directory, { kind: "leave" })).toMatchObject({ refusal: "leave" });
      chownSync(spare, 999, 999);
      expect(await askBox(directory)).toMatchObject({ isDown: true });
      close();
      expect(existsSync(spare)).toBe(false);
    } finally {
      unmount(directory);
    }
  },
);
