/** Starts primaries with lazy replicas. A replica's log tells whether it is lazy. */
import type { RespClient } from "../clients/resp-client.ts";
import { type ServerOptions, startServer, type TestServer, until } from "../servers/server.ts";

export interface Member {
  readonly server: TestServer;
  readonly client: RespClient;
}

/** Grants come with the primary's pings. */
const usualArguments = [
  "--loglevel verbose --repl-ping-replica-period 1 --repl-diskless-sync-delay 0",
  "--enable-debug-command yes",
].flatMap((words) => words.split(" "));

export async function startMember(
  stack: AsyncDisposableStack,
  options: ServerOptions = {},
): Promise<Member> {
  const server = await startServer({
    ...options,
    args: [...usualArguments, ...(options.args ?? [])],
  });
  stack.defer(async () => {
    await server.signal("SIGKILL");
    await server.stop();
  });
  return { server, client: stack.adopt(await server.connect(), (it) => it.close()) };
}

export function untilLazy({ server }: Member): Promise<void> {
  return until(
    () => server.log.lastIndexOf("stream lazily") > server.log.lastIndexOf("stream eagerly"),
  );
}

/** Returns a number of INFO, or of another command with such lines; 0 if it is missing. */
export async function numberOf(
  { client }: Member,
  name: string,
  command = ["INFO", "everything"],
): Promise<number> {
  const text = String(await client.must(...command));
  return Number(new RegExp(`^${name}:(\\d+)`, "m").exec(text)?.[1] ?? 0);
}
