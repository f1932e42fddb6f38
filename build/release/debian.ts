/** Builds a Debian package with `dpkg-deb`. Its control file and scripts are in `debian/`. */
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import type { ReleaseFacts } from "../notices/sbom.ts";
import { root, runProgram } from "../tools.ts";
import { filledIn, gzip, writeContents, writeFiles } from "./contents.ts";

/** Debian's format needs an address even without a contact. The domain is reserved, so no mail reaches a stranger. */
const PLACEHOLDER = "The Atoll authors <atoll@example.org>";

export async function buildDebianPackage(
  facts: ReleaseFacts & { executable: string; architecture: string },
  work: string,
  output: string,
): Promise<void> {
  const name = `atoll_${facts.version}_${facts.architecture}`;
  const tree = join(work, name);
  const fill = (file: string, more = {}): string =>
    filledIn(`debian/${file}`, {
      MAINTAINER: facts.contact ?? PLACEHOLDER,
      VERSION: facts.version,
      ARCHITECTURE: facts.architecture,
      ...more,
    });
  const date = new Date(facts.seconds * 1000).toUTCString().replace("GMT", "+0000");
  writeContents(join(tree, "usr"), "/usr", facts.executable);
  writeFiles(join(tree, "usr/share"), 0o644, {
    "doc/atoll/copyright": fill("copyright", {
      LICENSE: readFileSync(join(root, "LICENSE"), "utf8"),
    }),
    "doc/atoll/changelog.gz": gzip(fill("changelog", { DATE: date })),
    "lintian/overrides/atoll": fill("lintian-overrides"),
  });

  const files = [...new Bun.Glob("usr/**").scanSync(tree)].sort();
  const kibibytes = files.reduce(
    (sum, file) => sum + Math.ceil(statSync(join(tree, file)).size / 1024),
    0,
  );
  writeFiles(join(tree, "DEBIAN"), 0o644, {
    control: fill("control", { SIZE: String(kibibytes) }),
    md5sums: files
      .map((file) => `${Bun.MD5.hash(readFileSync(join(tree, file)), "hex")}  ${file}\n`)
      .join(""),
  });
  writeFiles(join(tree, "DEBIAN"), 0o755, {
    postinst: fill("postinst"),
    prerm: fill("prerm"),
    postrm: fill("postrm"),
  });
  await runProgram([
    "env",
    `SOURCE_DATE_EPOCH=${facts.seconds}`,
    "dpkg-deb",
    "--root-owner-group",
    // Every dpkg reads gzip, and a small machine needs little memory for it.
    "-Zgzip",
    "-z6",
    "--build",
    tree,
    join(output, `${name}.deb`),
  ]);
}
