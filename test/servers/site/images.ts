/** Images of the whole disk of a box, for the tests of real sites. */
import { cpSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";

/** Copies the folder of a stopped box. The function that it returns puts that copy back. */
export function takeImage({ directory, setup }, name: string): () => void {
  const image = join(setup.home, name);
  const filter = (path: string) => !path.endsWith(".sock");
  cpSync(directory, image, { recursive: true, preserveTimestamps: true, filter });
  return () => {
    for (const each of readdirSync(directory)) rmSync(join(directory, each), { recursive: true });
    cpSync(image, directory, { recursive: true, preserveTimestamps: true });
  };
}
