/** Runs `atoll sentinel check` against sentinels and servers of Atoll and Redis. */

import { afterAll, beforeAll, expect, test } from "bun:test";
import { freePort } from "../../../support/run/ports.ts";
import { runProgram } from "../../../support/run/programs.ts";
import { describeWithRedis } from "../../../support/servers/oracle.ts";
import {
  atollCommand,
  startServer,
  type TestServer,
  until,
} from "../../../support/servers/server.ts";

const check = (...words: string[]) =>
  runProgram([...atollCommand(), "sentinel", "check", ...words]);

test.each([
  [["nowhere"], "needs a sentinel's HOST:PORT"],
  [["127.0.0.1:1", "--timeout", "0"], "--timeout needs a time from"],
  [["127.0.0.1:1", "--renamed", "CONFIG"], "--renamed needs OLD=NEW"],
])("%j is bad usage", async (words, text) => {
  expect(await check(...words)).toMatchObject({ code: 2, errors: expect.stringContaining(text) });
});

describeWithRedis(
  "a primary without masterauth, a replica with CONFIG renamed, and two sentinels",
  () => {
    const all: TestServer[] = [];
    const passwords = ["-a", "data", "--sentinel-password", "watch"];
    const address = (index: number): string => `127.0.0.1:${all[index].port}`;

    async function call(index: number, ...words: string[]): Promise<string> {
      const client = await all[index].connect();
      await client.call("AUTH", index < 2 ? "data" : "watch");
      const reply = await client.call(...words);
      client.close();
      return String(reply);
    }

    beforeAll(async () => {
      all.push(await startServer({ config: "requirepass data\nrepl-diskless-sync-delay 0\n" }));
      const primary = `127.0.0.1 ${all[0].port}`;
      const config = `requirepass data\nmasterauth data\nreplicaof ${primary}\nrename-command CONFIG hidden\n`;
      all.push(await startServer({ config, real: true }));
      await until(async () => (await call(1, "INFO")).includes("link_status:up"), 30_000);
      for (const real of [true, false]) {
        const config = `requirepass watch\nsentinel monitor m ${primary} 2\nsentinel auth-pass m data\n`;
        all.push(await startServer({ config, real, args: ["--sentinel"] }));
      }
      const isReady = async (index: number): Promise<boolean> =>
        /flags,slave,.*link-status,ok/.test(await call(index, "SENTINEL", "REPLICAS", "m")) &&
        (await call(index, "SENTINEL", "SENTINELS", "m")).includes("flags,sentinel,link");
      await until(async () => (await isReady(2)) && (await isReady(3)), 30_000);
    });

    afterAll(() => Promise.all(all.map((server) => server.stop())));

    test("the renamed command prevents a failover", async () => {
      const { code, output } = await check(address(2), ...passwords);
      expect(output).toContain(`Problem: Server ${address(1)} does not have CONFIG REWRITE`);
      expect(output).toContain(`Not checked: Whether ${address(1)} can log in`);
      expect(code, output).toBe(1);
    });

    test("the trap is found", async () => {
      await call(0, "ACL", "SETUSER", "default", "-client|kill");
      const { output } = await check(address(3), "m", ...passwords);
      await call(0, "ACL", "SETUSER", "default", "+@all");
      expect(output).toContain(
        `The primary ${address(0)} could not return as a replica of ${address(1)}: it has no masterauth`,
      );
      expect(output).toContain(`Server ${address(0)} forbids the user 'default' CLIENT KILL`);
    });

    test("with --renamed the hidden command is used", async () => {
      const { code, output } = await check(address(3), ...passwords, "--renamed", "config=hidden");
      expect(output).not.toContain(`Server ${address(1)} does not have`);
      expect(output).toContain(`Server ${address(0)} does not have CONFIG REWRITE`);
      expect(output).toContain(`It would promote ${address(1)}.`);
      expect(code, output).toBe(2);
    });

    test("without the servers' password the answer is not known", async () => {
      const { code, output } = await check(address(2), "--sentinel-password", "watch");
      expect(output).toContain(
        `Not checked: Server ${address(0)}: it needs a password; give it with REDISCLI_AUTH`,
      );
      expect(code, output).toBe(2);
    });

    test("errors name the cause", async () => {
      const runs = await Promise.all([
        check(address(3), "-a", "data"),
        check(address(0), "-a", "data"),
        check(address(3), "other", ...passwords),
        check(`127.0.0.1:${freePort()}`),
      ]);
      expect(runs.map(({ code, errors }) => `${code} ${errors}`)).toEqual([
        expect.stringMatching(
          /^2 .*refuses the password; give the right one with --sentinel-password/,
        ),
        expect.stringMatching(/^2 .*it is not a sentinel/),
        expect.stringMatching(/^1 .*monitors m, but not other/),
        expect.stringMatching(/^2 .*cannot ask 127.0.0.1:\d+: Connection refused/),
      ]);
    });

    test("sentinels that cannot log in to each other elect nobody", async () => {
      for (const index of [2, 3])
        await call(index, "SENTINEL", "CONFIG", "SET", "sentinel-pass", "bad");
      for (const index of [2, 3]) await call(index, "CLIENT", "KILL", "TYPE", "normal");
      let output = "";
      const isFound = async (): Promise<boolean> => {
        ({ output } = await check(address(2), ...passwords));
        return [2, 3].every((index) =>
          output.includes(`cannot log in to sentinel ${address(index)}`),
        );
      };
      await until(isFound, 30_000, () => output);
      expect(output).toContain("Problem: No sentinel can be elected: only 1 of 2");
    });
  },
);
