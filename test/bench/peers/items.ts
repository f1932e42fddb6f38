/** Compares the resident memory of an item with the peers. */

import { besideRelease } from "../beside-release.ts";
import { FLOORS } from "../comparison.ts";
import { type Programs, progress, type Size, say } from "../pair.ts";
import { table } from "../report.ts";
import { BenchServer } from "../server.ts";
import type { Choice } from "./cost.ts";
import { CONTENDERS, commandOf, type Each, FIGURES_HEADER, figureCells } from "./field.ts";
import { ITEM_KINDS, ITEM_RATIO_MAX, itemRows } from "./item-memory.ts";

export async function measureItems(choice: Choice & Size, programs: Programs): Promise<void> {
  const rows = [["item", ...FIGURES_HEADER]];
  for (const kind of ITEM_KINDS.filter(({ name }) => choice.only.test(name))) {
    progress(kind.name);
    const databases = Math.ceil(choice.keys / (kind.perDatabase ?? choice.keys));
    const directives = ["--databases", String(Math.max(databases, 16))];
    const resident = {} as Each<number>;
    const own = {} as Each<number>;
    for (const name of CONTENDERS) {
      const [row] = await besideRelease(programs, 1, async (each, note) => {
        const start = () =>
          BenchServer.start({
            name,
            command: commandOf(name, each),
            mode: "standalone",
            directives,
          });
        const [found] = await itemRows(start, choice.keys, [kind]);
        if (name === "atoll") note(`${kind.name}: own bytes`, found.ownBytes, FLOORS.storedBytes);
        return found;
      });
      resident[name] = row.residentBytes;
      own[name] = row.ownBytes;
    }
    rows.push([kind.name, ...figureCells(resident, ITEM_RATIO_MAX, 1)]);
    rows.push(["  without pages of files", ...figureCells(own, undefined, 1)]);
  }
  progress("");
  say(`\nResident bytes per item, among ${choice.keys}; the ratio is to the better later server\n`);
  say(table(rows));
}
