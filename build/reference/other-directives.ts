/**
 * Generates the tables of the directives that CONFIG GET does not know: file-only lines, and the settings of sites and
 * sentinels.
 */
import { boxSettingNames, uplinkOptions } from "../../src/box/share/box-settings.ts";
import { fileOnlyNames } from "../../src/config/rewrite.ts";
import { backupDefaults } from "../../src/keeper/backup-plan.ts";
import type { Site } from "../../src/keeper/site.ts";
import { directives as sentinelDirectives } from "../../src/sentinel/file/read.ts";
import { groupSettings, ownSettings } from "../../src/sentinel/file/settings.ts";
import { code, type Parts, table } from "./markdown.ts";
import { sentencesIn, sourceOf } from "./source.ts";

export function otherDirectiveParts(): Parts {
  return { fileOnly: fileOnlyTable(), site: siteTable(), sentinel: sentinelTable() };
}

function fileOnlyTable(): string {
  const sentence = sentencesIn(sourceOf("src/config/rewrite.ts"));
  const rows = [...fileOnlyNames].sort().map((name) => [code(name), sentence(name)]);
  return table(["directive", "meaning"], rows);
}

function siteTable(): string {
  const sentence = sentencesIn(
    sourceOf("src/keeper/backup-plan.ts") + sourceOf("src/box/share/box-settings.ts"),
  );
  const defaults = new Map(backupDefaults({ backsUpConfiguration: true } as Site));
  const rows = boxSettingNames.map((name) => {
    const option = uplinkOptions.find(([directive]) => directive === name)?.[1];
    const initial =
      option === undefined
        ? defaultCell(defaults.get(name))
        : `as for [${code(`--${option}`)}](options.md#atoll-uplink)`;
    return [code(name), sentence(name), initial];
  });
  return table(["directive", "meaning", "default"], rows);
}

function sentinelTable(): string {
  const sentence = sentencesIn(sourceOf("src/sentinel/file/*.ts"));
  const rows = [...sentinelDirectives.keys()].sort().map((name) => {
    const isAboutPrimary = sentinelDirectives.get(name)?.round !== 0;
    const setting = ownSettings.get(name) ?? groupSettings.get(name);
    const usage = isAboutPrimary ? `sentinel ${name} <name>` : `sentinel ${name}`;
    return [code(usage), sentence(name), defaultCell(setting?.initial)];
  });
  return table(["directive", "meaning", "default"], rows);
}

function defaultCell(value = ""): string {
  return value === "" ? "none" : code(value);
}
