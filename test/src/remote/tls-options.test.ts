import { expect, test } from "bun:test";
import { TlsOptions } from "../../../src/remote/tls-options.ts";

const extract = (line: string) => TlsOptions.extract(line.split(" "));

test("other words stay in order, and so does an option without its value", () => {
  const { tls, rest } = extract("-p 1 --tls --sni host --insecure ping --cacert");
  expect([tls.isOn, rest]).toEqual([true, ["-p", "1", "ping", "--cacert"]]);
});

test("without --tls no file is read", () => {
  expect(extract("--cacert missing.crt").tls.load()).toBeUndefined();
});

test.each(["--cert", "--key"])("%s alone is refused", (option) => {
  expect(() => extract(`--tls ${option} file`).tls.load()).toThrow(
    "--cert and --key must be given together",
  );
});
