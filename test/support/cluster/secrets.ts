/** Files of secrets for the nodes of a test's cluster. */
import { mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

export class SecretFiles {
  private readonly directory = mkdtempSync(join(tmpdir(), "atoll-secrets-"));

  /** Creates or replaces a file, and returns its path. */
  write(name: string | number, ...secrets: string[]): string {
    const path = join(this.directory, `${name}.key`);
    writeFileSync(`${path}.new`, secrets.map((secret) => `${secret}\n`).join(""));
    renameSync(`${path}.new`, path);
    return path;
  }

  /** Does the same, and returns the arguments for a node. */
  argumentsFor(name: string | number, ...secrets: string[]): string[] {
    return ["--cluster-bus-secret-file", this.write(name, ...secrets)];
  }

  remove(): void {
    rmSync(this.directory, { recursive: true, force: true });
  }
}
