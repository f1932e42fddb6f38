/** Builds a release's software bill of materials in the CycloneDX format, from the same lists as the notices. */
import { BUNDLED_PACKAGES, packageFile, runtimeParts } from "./notices.ts";
import { LUA_PARTS, type Part } from "./parts.ts";

export interface ReleaseFacts {
  readonly version: string;
  /** The time of the commit, so that the same commit always gives the same file. */
  readonly seconds: number;
  readonly contact: string | undefined;
}

export function sbomText({ version, seconds, contact }: ReleaseFacts): string {
  const partsInside: Readonly<Record<string, readonly Part[]>> = {
    bun: runtimeParts(),
    "wasmoon-lua5.1": LUA_PARTS,
  };
  const names = ["bun", ...Object.keys(BUNDLED_PACKAGES)];
  const sbom = {
    bomFormat: "CycloneDX",
    specVersion: "1.5",
    version: 1,
    metadata: {
      timestamp: new Date(seconds * 1000).toISOString(),
      component: {
        type: "application",
        "bom-ref": "atoll",
        name: "atoll",
        version,
        author: contact,
        licenses: licensesOf(["MIT"]),
      },
    },
    components: names.map((name) => packageComponent(name, partsInside[name])),
    dependencies: [{ ref: "atoll", dependsOn: names }],
  };
  return `${JSON.stringify(sbom, null, 2)}\n`;
}

function packageComponent(name: string, parts: readonly Part[] | undefined): object {
  const { version, license } = JSON.parse(packageFile(name, "package.json"));
  return {
    type: "library",
    "bom-ref": name,
    name,
    version,
    purl: `pkg:npm/${name.replace("@", "%40")}@${version}`,
    licenses: [{ expression: license }],
    components: parts?.map(partComponent),
  };
}

function partComponent([name, url, licenses]: Part): object {
  return {
    type: "library",
    name,
    licenses: licensesOf(licenses),
    externalReferences: [{ type: "website", url }],
  };
}

function licensesOf(ids: readonly string[]): object[] {
  return [{ expression: ids.join(" AND ") }];
}
