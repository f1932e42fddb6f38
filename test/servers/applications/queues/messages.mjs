/**
 * A publisher, or subscribers that only listen, in the roles of `scenario.ts`.
 *
 * Usage: node messages.mjs ioredis|redis|proxy producer|worker
 */
import { appendFileSync } from "node:fs";
import { createInterface } from "node:readline";

const [kind, role] = process.argv.slice(2);
const { SENTINEL_HOSTS, PASSWORD: password, PROXY_PORT, DONE_FILE } = process.env;
const sentinels = SENTINEL_HOSTS.split(",").map((host) => ({ host, port: 26_379 }));
const name = "mymaster";
const report = (error) => console.error(`${error}`);

async function connect() {
  if (kind === "redis") {
    const { createSentinel } = await import("redis");
    const options = { name, sentinelRootNodes: sentinels, nodeClientOptions: { password } };
    return await createSentinel(options).on("error", report).connect();
  }
  const { Redis } = await import("ioredis");
  const way =
    kind === "proxy"
      ? { host: "127.0.0.1", port: Number(PROXY_PORT) }
      : { sentinels, name, failoverDetector: true, sentinelRetryStrategy: () => 100 };
  return new Redis({ ...way, password }).on("error", report);
}

if (role === "producer") {
  const client = await connect();
  for await (const number of createInterface({ input: process.stdin })) {
    const outcome = await client.publish(kind, number).then(
      () => "accepted",
      () => "refused",
    );
    console.log(outcome, number);
  }
} else {
  // The proxy spreads its connections over the boxes. A message counts when all subscribers have it.
  const subscribers = kind === "proxy" ? 6 : 1;
  const counts = new Map();
  const record = (number) => {
    counts.set(number, (counts.get(number) ?? 0) + 1);
    if (counts.get(number) === subscribers)
      appendFileSync(DONE_FILE, `${number} ${Date.now() / 1000}\n`);
  };
  for (let count = 0; count < subscribers; count++) {
    const client = await connect();
    if (kind === "redis") await client.subscribe(kind, record);
    else await client.on("message", (_, number) => record(number)).subscribe(kind);
  }
}
