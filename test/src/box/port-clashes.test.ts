import { expect, test } from "bun:test";
import { nodePortsProblem, reservedPortsProblem } from "../../../src/box/port-clashes.ts";
import { boxOptions } from "../../support/site/box-folder.ts";

function problem(words: string, httpPort: number): string | undefined {
  const options = boxOptions(...words.split(" "));
  return reservedPortsProblem(options, httpPort) ?? nodePortsProblem(options, 2);
}

test.each([
  ["--plain-port 16998", 0, "between boxes; choose another --plain-port"],
  ["--dashboard-port 16999", 0, "between boxes; choose another --dashboard-port"],
  ["--plain-port 7001", 0, "their ports are 7000 to 7001; choose another --plain-port"],
  ["--plain-port 6379 --dashboard-port 6380", 0, "their plain ports are 6379 to 6380"],
  ["--probe-port 7001", 0, "choose another --probe-port"],
  ["--plain-port 6379 --probe-port 6380", 0, "choose another --probe-port"],
  ["--port 55535", 0, "need bus ports up to 65536"],
  ["--dashboard-port 9000", 9009, "needs some of those ports"],
  ["--port 7000", 16_990, "needs some of those ports"],
  ["--witness --sentinel-port 9009", 9000, "choose another --sentinel-port"],
  ["--witness --sentinel-port 80 --probe-port 80", 0, "choose another --sentinel-port"],
])("%s with http-port %d is refused", (words, httpPort, reason) => {
  expect(problem(words, httpPort)).toContain(reason);
});

test.each([
  ["--plain-port 7002 --dashboard-port 16997", 0],
  ["--dashboard-port 0", 5],
  ["--witness --sentinel-port 7010", 16_989],
  ["--probe-port 7002", 0],
  ["--probe-port 8080", 8075],
])("%s with http-port %d is accepted", (words, httpPort) => {
  expect(problem(words, httpPort)).toBeUndefined();
});
