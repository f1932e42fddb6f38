/** What the tests of backups share: the tool in a folder of its own, servers with data, and MinIO. */
import { test } from "bun:test";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { AwsClient } from "aws4fetch";
import { attempt } from "../../../src/base/attempt.ts";
import { unless } from "../run/needs.ts";
import { freePort } from "../run/ports.ts";
import { minioProgram } from "../servers/later-servers.ts";
import { atollCommand, type ServerOptions, startServer, until } from "../servers/server.ts";

export const missingMinio = existsSync(minioProgram)
  ? undefined
  : "no MinIO here; .ci/later-servers installs it";
export const testWithMinio = unless(missingMinio, test);
export const KEYS = {
  AWS_ACCESS_KEY_ID: "key-of-the-test",
  AWS_SECRET_ACCESS_KEY: "secret/of+the-test",
};
export const LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
export const FAR_MS = 4_000_000_000_000;

export class BackupRig extends AsyncDisposableStack {
  readonly home = this.adopt(mkdtempSync(join(tmpdir(), "atoll-backup-")), (path) =>
    rmSync(path, { recursive: true }),
  );
  /** All variables of the tool, so that it finds no real keys. */
  env: Record<string, string> = { HOME: this.home };
  /** A command that runs the tool. */
  wrapper: string[] = [];

  path(...names: string[]): string {
    return join(this.home, ...names);
  }

  files(pattern: string): string[] {
    return [
      ...new Bun.Glob(pattern).scanSync({ cwd: this.home, dot: true, absolute: true }),
    ].sort();
  }

  spawn(line: string, env = {}, input = "") {
    const command = [...this.wrapper, ...atollCommand(), ...line.split(" ")];
    const child = Bun.spawn(command, {
      cwd: this.home,
      env: { ...this.env, ...env },
      stdio: [Buffer.from(input), "pipe", "pipe"],
    });
    return this.adopt(child, () => child.kill("SIGKILL"));
  }

  /** Returns the exit code, a blank, and the output. */
  async run(line: string, env = {}, input = ""): Promise<string> {
    const child = this.spawn(line, env, input);
    const [code, output, errors] = await Promise.all([
      child.exited,
      child.stdout.text(),
      child.stderr.text(),
    ]);
    return `${code} ${output}${errors}`;
  }

  async must(line: string, env = {}): Promise<string> {
    const text = await this.run(line, env);
    if (!text.startsWith("0 ")) throw new Error(`atoll ${line}: ${text}`);
    return text;
  }

  /** Runs the tool, which must succeed. Returns the most memory that it had, apart from the pages of its executable. */
  async peakBytes(line: string): Promise<number> {
    const child = this.spawn(line);
    let peak = 0;
    const timer = setInterval(() => {
      const status = attempt(() => readFileSync(`/proc/${child.pid}/status`, "latin1")) ?? "";
      peak = Math.max(peak, 1024 * Number(/RssAnon:\s*(\d+)/.exec(status)?.[1] ?? 0));
    }, 10);
    const code = await child.exited;
    clearInterval(timer);
    if (code !== 0) throw new Error(`atoll ${line}: ${await child.stderr.text()}`);
    return peak;
  }

  async numbers(target: string): Promise<number[]> {
    const rows = (await this.must(`backup --list ${target}`)).matchAll(/^\S+ +(\d+) +\d{4}-/gm);
    return [...rows].map(([, number]) => Number(number));
  }

  async server(options: ServerOptions = {}) {
    const args = [
      "--repl-diskless-sync-delay",
      "0",
      "--enable-debug-command",
      "yes",
      "--save",
      "",
      ...(options.args ?? []),
    ];
    const server = this.adopt(
      await startServer({ ...options, args }),
      async (each) => void (await each.stop()),
    );
    const client = this.adopt(await server.connect(), (each) => each.close());
    const ask = (line: string) => client.must(...line.split(" "));
    return { server, client, ask, address: `127.0.0.1:${server.port}` };
  }

  /** Starts MinIO with the bucket `bucket`, and gives the tool its keys. */
  async minio({ host = "127.0.0.1", folder = this.path("minio"), region = "us-east-1" } = {}) {
    const port = freePort();
    const [accessKeyId, secretAccessKey] = Object.values(KEYS);
    const env = {
      HOME: this.home,
      MINIO_ROOT_USER: accessKeyId,
      MINIO_ROOT_PASSWORD: secretAccessKey,
      MINIO_BROWSER: "off",
      MINIO_UPDATE: "off",
      MINIO_SITE_REGION: region,
    };
    const child = Bun.spawn(
      [minioProgram, "server", "--quiet", "--address", `${host}:${port}`, folder],
      { env, stdout: "ignore", stderr: "ignore" },
    );
    this.defer(async () => {
      child.kill("SIGKILL");
      await child.exited;
    });
    const url = `http://${host}:${port}`;
    const client = new AwsClient({
      accessKeyId,
      secretAccessKey,
      region,
      service: "s3",
      retries: 0,
    });
    const put = (name: string, body?: string) =>
      client.fetch(`${url}/bucket/${name}`, { method: "PUT", body });
    await until(
      () =>
        put("").then(
          ({ ok }) => ok,
          () => false,
        ),
      60_000,
      () => "MinIO",
    );
    Object.assign(this.env, KEYS, { AWS_ENDPOINT_URL: url });
    return { port, put, child };
  }
}

/** Returns bytes that cannot be compressed. */
export function noise(length: number, seed: number): Buffer {
  const { createHash } = process.getBuiltinModule("node:crypto");
  return createHash("shake128", { outputLength: length }).update(String(seed)).digest();
}
