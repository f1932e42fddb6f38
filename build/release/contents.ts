/** The files that an archive and a Debian package both install. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { toolNames } from "../../src/base/tools/tool-names.ts";
import { directiveNames } from "../../src/config/directives.ts";
import { NOTICES_FILE } from "../identity.ts";
import { root } from "../tools.ts";

/** Returns the paths of the manual's pages and pictures. Their links must lead only to each other. */
export function packagedDocuments(): string[] {
  const manual = [...new Bun.Glob("docs/**/*.{md,png,svg}").scanSync(root)].sort();
  return ["README.md", "CHANGELOG.md", "CONTRIBUTING.md", ...manual];
}

/** Writes the files into `directory`, which will be installed as `prefix`. */
export function writeContents(
  directory: string,
  prefix: "/usr" | "/usr/local",
  executable: string,
): void {
  const SANDBOX = filledIn("system/sandbox-settings", {});
  const blanks = {
    PREFIX: prefix,
    SUBCOMMANDS: ["server", "sentinel", ...toolNames].join(" "),
    DIRECTIVES: directiveNames.join(" "),
    SERVICE: filledIn("system/service-settings", { SANDBOX }),
    SANDBOX,
  };
  const fill = (name: string): string => filledIn(name, blanks);
  // Debian keeps the functions of packages apart from those that zsh finds in /usr/local.
  const zsh = prefix === "/usr" ? "vendor-completions" : "site-functions";
  // A Debian package has the license in its file `copyright`.
  const documents = [...packagedDocuments(), ...(prefix === "/usr" ? [] : ["LICENSE"])];
  writeFiles(directory, 0o755, { "bin/atoll": readFileSync(executable) });
  writeFiles(directory, 0o644, {
    "lib/systemd/system/atoll-server.service": fill("system/atoll-server.service"),
    "lib/systemd/system/atoll-server@.service": fill("system/atoll-server@.service"),
    "lib/systemd/system/atoll-sentinel.service": fill("system/atoll-sentinel.service"),
    "lib/systemd/system/atoll-site.service": fill("system/atoll-site.service"),
    "lib/systemd/system/atoll-site-cleanup.service": fill("system/atoll-site-cleanup.service"),
    "lib/systemd/system/atoll-backup.service": fill("system/atoll-backup.service"),
    "lib/systemd/system/atoll-backup.timer": fill("system/atoll-backup.timer"),
    "lib/systemd/system/atoll-uplink.service": fill("system/atoll-uplink.service"),
    "share/atoll/atoll-uplink.default": fill("system/atoll-uplink.default"),
    "share/atoll/atoll-backup.default": fill("system/atoll-backup.default"),
    "share/atoll/atoll-site.default": fill("system/atoll-site.default"),
    "share/atoll/atoll.conf": fill("system/atoll.conf"),
    "share/atoll/sentinel.conf": fill("system/sentinel.conf"),
    "share/atoll/haproxy/haproxy.cfg": readFileSync(join(root, "build/haproxy/haproxy.cfg")),
    "share/atoll/monitoring/alerts.yml": readFileSync(join(root, "build/monitoring/alerts.yml")),
    "share/atoll/monitoring/grafana.json": readFileSync(
      join(root, "build/monitoring/grafana.json"),
    ),
    "share/man/man1/atoll.1.gz": gzip(fill("system/atoll.1")),
    "share/bash-completion/completions/atoll": fill("completion/atoll.bash"),
    "share/fish/vendor_completions.d/atoll.fish": fill("completion/atoll.fish"),
    [`share/zsh/${zsh}/_atoll`]: fill("completion/atoll.zsh"),
    "share/doc/atoll/NOTICES": readFileSync(join(root, NOTICES_FILE)),
    ...Object.fromEntries(
      documents.map((name) => [`share/doc/atoll/${name}`, readFileSync(join(root, name))]),
    ),
  });
}

/** Returns a file of this folder with each `@NAME@` replaced. */
export function filledIn(name: string, blanks: Readonly<Record<string, string>>): string {
  const text = readFileSync(join(import.meta.dir, name), "utf8");
  return text.replace(/@([A-Z]+)@/g, (blank, key: string) => {
    const value = blanks[key];
    if (value === undefined) throw new Error(`build/release/${name}: nothing replaces ${blank}`);
    return value;
  });
}

export function writeFiles(
  directory: string,
  mode: number,
  files: Readonly<Record<string, string | Uint8Array>>,
): void {
  for (const [name, content] of Object.entries(files)) {
    const path = join(directory, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, content, { mode });
  }
}

export function gzip(text: string): Uint8Array {
  return Bun.gzipSync(text, { level: 9 });
}
