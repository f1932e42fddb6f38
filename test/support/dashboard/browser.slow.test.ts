import { expect, test } from "bun:test";
import { TestNetwork, testWithNetwork } from "../faults/network.ts";
import { describeWithBrowser, TestBrowser } from "./browser.ts";

describeWithBrowser("the browser of the tests", () => {
  test("reports serious and critical findings of axe-core", async () => {
    const html = '<button></button><p style="color: #ddd">Pale text</p>';
    await using server = Bun.serve({
      hostname: "127.0.0.1",
      port: 0,
      fetch: () => new Response(html, { headers: { "content-type": "text/html" } }),
    });
    const browser = await TestBrowser.start();
    try {
      const tab = await browser.open(server.port);
      expect(await tab.expectSound("faulty").catch(String)).toMatch(/button-name.*color-contrast/s);
    } finally {
      await browser.stop();
    }
  });

  testWithNetwork(
    "keeps its requests while other tests make networks",
    async () => {
      await using server = Bun.serve({
        hostname: "127.0.0.1",
        port: 0,
        fetch: (request) => {
          if (request.method === "POST") TestNetwork.create(0).close();
          return new Response("done");
        },
      });
      const browser = await TestBrowser.start();
      try {
        const { page } = await browser.open(server.port);
        // Chromium opens six connections, so the other requests wait.
        const answers = await page.evaluate(`Promise.all(Array.from({ length: 20 }, () =>
          fetch("/", { method: "POST" }).then((answer) => answer.text(), String)))`);
        expect(answers).toEqual(Array(20).fill("done"));
      } finally {
        await browser.stop();
      }
    },
    120_000,
  );
});
