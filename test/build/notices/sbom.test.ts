import { expect, test } from "bun:test";
import { BUNDLED_PACKAGES } from "../../../build/notices/notices.ts";
import { sbomText } from "../../../build/notices/sbom.ts";
import { packages } from "../../../package-lock.json";

const contact = "Ann <ann@example.org>";
const sbom = JSON.parse(sbomText({ version: "1.2.3", seconds: 0, contact }));
const shipped = ["bun", ...Object.keys(BUNDLED_PACKAGES)];
const locked = (name: string) => packages[`node_modules/${name}`];

test("it names the release, and each shipped package with its locked version", () => {
  expect(sbom.metadata.component).toMatchObject({ version: "1.2.3", author: contact });
  const urls = sbom.components.map(({ purl }) => purl);
  expect(urls.map(decodeURIComponent)).toEqual(
    shipped.map((name) => `pkg:npm/${name}@${locked(name).version}`),
  );
  expect(urls.join()).toContain("pkg:npm/%40noble/hashes@");
});

test("npm sees the shipped packages as production code, but does not install them with Atoll", () => {
  expect(shipped.filter((name) => locked(name).dev)).toEqual([]);
  expect(shipped).toEqual(
    expect.arrayContaining(Object.keys(packages["build/shipped"].dependencies)),
  );
  expect(Object.keys(packages[""]).filter((key) => /dependencies/i.test(key))).toEqual([
    "devDependencies",
  ]);
});

test.each([
  ["bun", "boringssl"],
  ["wasmoon-lua5.1", "musl"],
])("it says that %s contains %s", (outer, inner) => {
  const { components } = sbom.components.find(({ name }) => name === outer);
  expect(components.map(({ name }) => name)).toContain(inner);
});
