import { expect, test } from "bun:test";
import { Hono } from "hono/tiny";
import { WholeResponse } from "../../../../src/base/net/http-messages.ts";
import { answers, head, TestHttp } from "../../io/http/support.ts";

test("the stand-ins for Request and Response pass through hono, also for HEAD", async () => {
  const app = new Hono().get("/:name", ({ req }) => {
    const text = `${req.param("name")}${req.header("Other")}`;
    return new WholeResponse(201, { "Content-Type": "a/b" }, text).asResponse();
  });
  const peer = new TestHttp(app.fetch).connect();
  const text = await peer.say(
    head("GET /a", "OTHER: b") + head("HEAD /a") + head("GET /%c3%a9", "Other: c"),
  );
  expect(answers(text)).toEqual(["201 ab", "201 ", "201 \xc3\xa9c"]);
  expect(text.toLowerCase().match(/content-.*/g)).toEqual([
    ...["content-type: a/b", "content-length: 2", "content-type: a/b"],
    ...["content-type: a/b", "content-length: 3"],
  ]);
});
