import { connect } from "node:net";

/** Sends a GET on each of many connections at once, and reads only the beginning of each response. */
export async function unreadRequests(port: number, path: string, count: number) {
  const sockets = Array.from({ length: count }, () => connect(port, "127.0.0.1"));
  await Promise.all(
    sockets.map((socket) => new Promise((resolve) => socket.on("connect", resolve))),
  );
  const statuses = await Promise.all(
    sockets.map(
      (socket) =>
        new Promise<number>((resolve, reject) => {
          socket.on("error", reject).once("data", (chunk) => {
            socket.pause();
            resolve(Number(String(chunk.slice(9, 12))));
          });
          socket.write(`GET ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`);
        }),
    ),
  );
  return { statuses, close: () => sockets.map((socket) => socket.destroy()) };
}
