import { within } from "../../support/run/time.ts";
import type { TestServer } from "../../support/servers/server.ts";

/** The time is long because the machine may be busy, and only a crash or an endless loop must be detected. */
const answerMs = 20_000;

/** Fails when the server has ended or does not reply. The error contains `done` and the end of the log. */
export async function expectAlive(server: TestServer, done: () => string): Promise<void> {
  const ping = async () => {
    const client = await server.connect();
    const hasAnswered = client.call("PING").then(
      () => true,
      () => false,
    );
    return await within(hasAnswered, answerMs, "PING").finally(() => client.close());
  };
  try {
    // A random CLIENT KILL can close the first connection. A server that has ended refuses the second.
    if (!(await ping()) && !(await ping())) throw new Error("connection closed");
  } catch (reason) {
    throw new Error(`${reason} after ${done()}\n${server.log.slice(-3000)}`);
  }
}
