import { expect, test } from "bun:test";
import { ordersOfWords, wordsOfOrders } from "../../../src/resp/site-orders.ts";

test("the ports of the nodes travel in a box's orders", () => {
  const nodePorts = [
    { id: "a".repeat(40), plainPort: 6379, sentinelPort: 26_379 },
    { id: "b".repeat(40), plainPort: 0, sentinelPort: 0 },
  ];
  const orders = {
    health: { level: "healthy", causes: [], reason: "" },
    isUnfit: false,
    nodePorts,
    boxCount: 3,
  };
  expect(ordersOfWords(wordsOfOrders(orders))).toEqual(orders);
});
