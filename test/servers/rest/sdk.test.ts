/** `@upstash/redis`, unchanged, against a single server. */
import { afterAll, beforeAll } from "bun:test";
import { HttpNode } from "../../src/http/support.ts";
import { restArguments, sdkScenarios } from "./sdk-scenarios.ts";

let node: HttpNode;
beforeAll(async () => {
  node = await HttpNode.start(...restArguments, "--appendonly", "yes", "--appendfsync", "always");
  await node.client.must("ACL", "SETUSER", "app", "on", ">pass", "~app:*", "+@all");
});
afterAll(() => HttpNode.stopAll());

sdkScenarios(() => `http://127.0.0.1:${node.httpPort}`);
