import { expect, mock, test } from "bun:test";
import { ClientPool } from "../../../src/remote/client-pool.ts";

const address = { host: "a", port: 1 };

test("callers share one connection, which is opened again after a failure, a loss or a close", async () => {
  const connect = mock(async () => ({ isOpen: true, close: mock() }));
  connect.mockRejectedValueOnce(new Error("refused"));
  const pool = new ClientPool(connect);
  const askTwice = () => Promise.all([pool.clientOf(address), pool.clientOf(address)]);
  await expect(askTwice()).rejects.toThrow("refused");
  const [first] = await askTwice();
  expect(await pool.clientOf(address)).toBe(first);
  first.isOpen = false;
  const [second] = await askTwice();
  expect(connect).toHaveBeenCalledTimes(3);
  expect(await pool.clientOf({ host: "a", port: 2 })).not.toBe(second);
  pool.close(address);
  expect(await pool.clientOf(address)).not.toBe(second);
  expect(second.close).toHaveBeenCalled();
});
