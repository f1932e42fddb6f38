import type { TestServer } from "../../support/server.ts";

/** The time is long because the machine may be busy, and only a crash or an endless loop must be detected. */
const answerMs = 20_000;

/** Fails when the server has ended or does not reply. The error contains `done` and the end of the log. */
export async function expectAlive(server: TestServer, done: () => string): Promise<void> {
  let fault = "no answer";
  try {
    const client = await server.connect();
    const answer = await Promise.race([client.call("PING"), Bun.sleep(answerMs)]);
    client.close();
    if (answer !== undefined) return;
  } catch (reason) {
    fault = String(reason);
  }
  throw new Error(`${fault} after ${done()}\n${server.log.slice(-3000)}`);
}
