/** A site of one box whose files are damaged, which has no other box to get them from. */
import { expect, test } from "bun:test";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { newSecretText } from "../../../src/secret/secret.ts";
import { useExecutable } from "../../support/cluster/cluster.ts";
import { freePorts } from "../../support/run/ports.ts";
import { runProgram } from "../../support/run/programs.ts";
import { usedBytes, withDirectory } from "../../support/servers/append-only.ts";
import { startServer, until } from "../../support/servers/server.ts";

test(
  "a single box survives erased flash and a damaged record, and advises at once otherwise",
  () =>
    withDirectory(async (home) => {
      const program = await useExecutable();
      const box = join(home, "box");
      const port = String(freePorts(4) + 1);
      const folder = join(box, port, "appendonlydir");
      const fileOf = (suffix: string) =>
        join(
          folder,
          readdirSync(folder).find((name) => name.endsWith(suffix)),
        );
      const atoll = async (...words: string[]) => {
        const { output, errors } = await runProgram([program, ...words]);
        return output + errors;
      };
      const secretFile = join(home, "site.key");
      writeFileSync(secretFile, newSecretText(), { mode: 0o600 });
      const place = ["--join", `127.0.0.1:${port}`, "--bind", "127.0.0.1", "--port", port];
      const up = () => atoll("up", ...place, "--dir", box, "--secret-file", secretFile, "--detach");
      const down = () => atoll("down", "--dir", box);
      const cli = (...words: string[]) =>
        atoll("cli", "-p", port, "--secret-file", secretFile, ...words);
      const emptyRecords = () => {
        for (const name of ["atoll-box.json", "atoll-box.spare.json"])
          writeFileSync(join(box, name), "");
      };
      try {
        const started = await up();
        await atoll("found", "--dir", box);
        await until(async () => (await cli("set", "key", "kept")) === "OK\n");
        emptyRecords();
        await until(() => readFileSync(join(box, "atoll-box.json")).length > 0, 30_000);

        const node = /process_id:(\d+)/.exec(await cli("info", "server"))[1];
        for (const pid of [/process (\d+)/.exec(started)[1], node])
          process.kill(Number(pid), "SIGKILL");
        const log = fileOf(".incr.aof");
        const end = usedBytes(log);
        const bytes = readFileSync(log);
        const erased = [bytes.subarray(0, end), Buffer.alloc(512, 0xff), bytes.subarray(end + 512)];
        writeFileSync(log, Buffer.concat(erased));
        await up();
        await until(async () => (await cli("get", "key")) === "kept\n", 60_000);

        await down();
        const base = readFileSync(fileOf(".base.rdb"));
        writeFileSync(fileOf(".base.rdb"), "");
        await up();
        await until(
          async () => (await atoll("status", "--dir", box)).includes("check-aof"),
          30_000,
        );
        const advice = await atoll("recover", "--dir", box, "--yes");
        expect(advice).toContain("move the node's folder away");
        expect(advice).not.toContain("Stopped waiting");
        expect(await atoll("check-aof", fileOf(".manifest"))).toContain("has been emptied");

        await down();
        writeFileSync(fileOf(".base.rdb"), base);
        emptyRecords();
        const refusal = await atoll("recover", "--dir", box);
        const directory = / server .*--dir (\S+) --appendonly yes`/.exec(refusal)?.[1];
        expect(directory, refusal).toBeString();
        const server = await startServer({ directory, args: ["--appendonly", "yes"] });
        try {
          expect(await (await server.connect()).must("GET", "key")).toBe("kept");
        } finally {
          await server.stop();
        }
      } finally {
        await down();
      }
    }),
  240_000,
);
