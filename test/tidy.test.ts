/** Checks rules that the compiler does not: which folders may import which, and what protocol cores may use. */
import { describe, expect, test } from "bun:test";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join, normalize } from "node:path";
import { memoize } from "../src/base/memoize.ts";

const root = dirname(import.meta.dir);

/** The order of the folders. A file may import from its own folder's group and from the groups before it. */
const HOST_ORDER: readonly (readonly string[])[] = [
  ["base"],
  ["health"],
  ["resp"],
  ["config", "commands", "tls", "secret"],
  ["acl", "engine", "lua"],
  ["cluster", "replication", "persistence", "sentinel", "keeper", "uplink"],
  ["deployment"],
  ["node"],
  ["proxy", "dashboard"],
  ["io", "http"],
  ["terminal", "remote"],
  ["supervisor", "backup"],
  ["box", "uplink-daemon"],
  ["server", "cli"],
  ["main"],
];

/** Folders that run in other processes than a server. */
const TOOLS = ["terminal", "remote", "supervisor", "backup", "box", "uplink-daemon", "cli"];
/** What only a server runs. */
const SERVERS = ["node", "proxy", "dashboard", "http", "server"];

/** The same for the folders of src/cli/cluster. The files directly in it choose the command, and come last. */
const MANAGER_ORDER: readonly (readonly string[])[] = [
  ["manager"],
  ["move"],
  ["check"],
  ["members", "reshard", "backup"],
  ["call", "cluster", "commands", "help", "json-result", "short-options"],
];

/** The same for the folders and files of src/node. */
const NODE_ORDER: readonly (readonly string[])[] = [
  ["clock", "system", "observers", "gates"],
  ["modules"],
  ["stats", "lazy-free", "defrag"],
  ["clients"],
  ["journal", "host-command"],
  ["commons"],
  ["pubsub"],
  ["access"],
  ["scripts"],
  ["tracking"],
  ["execution"],
  ["expiry-hold"],
  ["cron"],
  ["bare-node"],
  ["settings", "persistence"],
  ["replication"],
  ["data-node"],
  ["migration", "durable"],
  ["cluster"],
  ["shutdown", "front", "history"],
  ["node"],
  ["info"],
  ["commands", "crash-report"],
];

const ENGINE_ORDER: readonly (readonly string[])[] = [
  ["abi", "command-ids", "config", "lua-abi", "settings"],
  ["base"],
  ["protocol"],
  ["structures"],
  ["command-table", "digest", "keyspace", "rdb", "rewrite", "snapshot"],
  ["types"],
  ["defrag"],
  ["execution"],
  ["host-calls"],
  ["index", "lua", "verify"],
];

/** Folders of the same group that must not import from each other. */
const CORES = ["cluster", "replication", "persistence", "sentinel", "keeper", "uplink"];

/** Patterns in the source that show access to the outside of a core. */
const FORBIDDEN_IN_CORES: readonly (readonly [name: string, pattern: RegExp])[] = [
  ["Bun", /\bBun\b/],
  ["node:* or bun:*", /["'](?:node|bun):/],
  ["Date", /\bDate\b/],
  ["Math.random", /\bMath\.random\b/],
  ["a timer", /\b(?:setTimeout|setInterval|setImmediate|queueMicrotask|performance)\b/],
  ["await", /\bawait\b/],
  ["async", /\basync\b/],
  ["Promise", /\bPromise\b/],
  ["console", /\bconsole\b/],
  ["process", /\bprocess\b[.[]/],
  ["Buffer", /\bBuffer\b/],
  ["crypto", /\bcrypto\./],
];

/** Longer files than the first limit are printed. Longer ones than the second make the test fail. */
const LINES_WANTED = 500;
const LINES_MAX = 800;
/** The formatter wraps code at 100 columns, but leaves comments and strings as they are. */
const COLUMNS_MAX = 120;

interface Source {
  /** Relative to the root, with forward slashes. */
  readonly path: string;
  readonly text: string;
  /** The text without comments. Strings are kept. */
  readonly code: string;
}

const sourceAt = memoize((path: string): Source => {
  const text = readFileSync(join(root, path), "utf8");
  return { path, text, code: withoutComments(text) };
});

function sources(pattern: string): Source[] {
  const paths = [...new Bun.Glob(pattern).scanSync(root)].filter((path) => !path.endsWith(".d.ts"));
  return paths.sort().map(sourceAt);
}

/**
 * Replaces comments by blanks. Strings, templates and regular expressions that contain `//` are kept in nearly all
 * cases.
 */
function withoutComments(text: string): string {
  const token =
    /"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|`(?:\\.|[^`\\])*`|\/\*[\s\S]*?\*\/|\/\/[^\n]*/gs;
  return text.replace(token, (found) =>
    found.startsWith("/*") || found.startsWith("//") ? found.replace(/[^\n]/g, " ") : found,
  );
}

function withoutStrings(code: string): string {
  return code.replace(/"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|`(?:\\.|[^`\\$])*`/gs, '""');
}

/** Returns the paths of all imports and re-exports. */
function imports(code: string): string[] {
  const patterns = [
    /^(?:import|export)\b[^"';]*?\bfrom\s*["']([^"']+)["']/gm,
    /^import\s*["']([^"']+)["']/gm,
    /\bimport\(\s*["']([^"']+)["']/g,
  ];
  return patterns.flatMap((pattern) =>
    [...code.matchAll(pattern)].map(([, specifier = ""]) => specifier),
  );
}

/** Returns the folder, or the file without its extension, that contains the path directly under `top`. */
function areaOf(path: string, top: string): string {
  const [first = ""] = path.slice(top.length + 1).split("/");
  return first.replace(/\.ts$/, "");
}

function rankOf(area: string, order: readonly (readonly string[])[]): number {
  return order.findIndex((rank) => rank.includes(area));
}

function resolveFrom(path: string, specifier: string): string {
  return normalize(join(dirname(path), specifier));
}

function orderViolations(top: string, order: readonly (readonly string[])[]): string[] {
  const violations: string[] = [];
  for (const { path, code } of sources(`${top}/**/*.{ts,tsx}`)) {
    const area = areaOf(path, top);
    const rank = rankOf(area, order);
    if (rank < 0) {
      violations.push(`${path}: "${area}" has no place in the order`);
      continue;
    }
    for (const specifier of imports(code)) {
      if (!specifier.startsWith(".")) continue;
      const target = resolveFrom(path, specifier);
      if (!target.startsWith(`${top}/`)) {
        if (!mayLeave(top, target)) violations.push(`${path}: imports ${target}`);
        continue;
      }
      const targetArea = areaOf(target, top);
      const targetRank = rankOf(targetArea, order);
      if (targetRank > rank) violations.push(`${path}: imports rightwards, ${target}`);
      if (
        top === "src" &&
        targetArea !== area &&
        CORES.includes(area) &&
        CORES.includes(targetArea)
      ) {
        violations.push(`${path}: a core imports another core, ${target}`);
      }
    }
  }
  return violations;
}

/** Returns the shortest cycle in which a file imports itself. Empty: there is none. */
function circle(pattern: string): string[] {
  const graph = new Map<string, string[]>();
  for (const { path, code } of sources(pattern)) {
    const relative = imports(code).filter((specifier) => specifier.startsWith("."));
    const targets = relative.map((specifier) => resolveFrom(path, specifier));
    graph.set(
      path,
      targets.map((target) => (/\.[a-z]+$/.test(target) ? target : `${target}.ts`)),
    );
  }
  const ways = [...graph.keys()].map((path) => wayBack(path, graph));
  const found = ways.filter((way) => way.length > 0);
  return found.sort((left, right) => left.length - right.length)[0] ?? [];
}

function wayBack(path: string, graph: ReadonlyMap<string, readonly string[]>): string[] {
  const seen = new Set<string>();
  const ways = [[path]];
  for (const way of ways) {
    for (const target of graph.get(way[way.length - 1] ?? "") ?? []) {
      if (target === path) return [...way, path];
      if (seen.has(target)) continue;
      seen.add(target);
      ways.push([...way, target]);
    }
  }
  return [];
}

/**
 * The host may import the shared constants and the built engine from outside of src/. The engine may import nothing
 * from outside.
 */
function mayLeave(top: string, target: string): boolean {
  if (top.startsWith("src/")) return true; // The order of src/ covers these imports.
  if (top !== "src") return false;
  return (
    /^assembly\/(?:abi|command-ids|lua-abi|settings)(\.ts)?$/.test(target) ||
    target.startsWith("build/out/") ||
    target === "package.json"
  );
}

// `src/resp/` is given its clock, timer and sockets, so the rules of the cores hold for it.
const coreFiles = [...CORES, "health", "resp"].flatMap((core) => sources(`src/${core}/**/*.ts`));
// Other tests create and remove folders in build/out meanwhile.
const buildFolders = readdirSync(join(root, "build"), { withFileTypes: true })
  .filter((entry) => entry.isDirectory() && entry.name !== "out")
  .map(({ name }) => `build/${name}/**`);
const everyFile = ["src/**", "assembly/**", "test/**", "build", ...buildFolders].flatMap((folder) =>
  sources(`${folder}/*.{ts,tsx,mjs}`),
);

describe("folders import only from lower layers", () => {
  test("in src/", () => expect(orderViolations("src", HOST_ORDER)).toEqual([]));
  test("in src/node/", () => expect(orderViolations("src/node", NODE_ORDER)).toEqual([]));
  test("in src/cli/cluster/", () =>
    expect(orderViolations("src/cli/cluster", MANAGER_ORDER)).toEqual([]));
  test("in assembly/", () => expect(orderViolations("assembly", ENGINE_ORDER)).toEqual([]));
});

/** Returns the imports from some folders of src/ into others. */
function crossings(from: readonly string[], into: readonly string[]): string[] {
  return from
    .flatMap((folder) => sources(`src/${folder}/**/*.{ts,tsx}`))
    .flatMap(({ path, code }) =>
      imports(code)
        .map((specifier) => resolveFrom(path, specifier))
        .filter((target) => into.some((folder) => target.startsWith(`src/${folder}/`)))
        .map((target) => `${path}: imports ${target}`),
    );
}

describe("parts that stay apart", () => {
  test("a tool imports nothing of a server", () => expect(crossings(TOOLS, SERVERS)).toEqual([]));
  test("a server imports nothing of a tool", () => expect(crossings(SERVERS, TOOLS)).toEqual([]));
  test("only the routes of HTTP import the dashboard", () => {
    expect(crossings(["proxy", "io", "server"], ["dashboard"])).toEqual([]);
  });
});

describe("the tools share one client", () => {
  const files = [...TOOLS, "deployment"].flatMap((folder) => sources(`src/${folder}/**/*.ts`));
  const filesWith = (pattern: RegExp): string[] =>
    files.filter(({ code }) => pattern.test(code)).map(({ path }) => path);

  test("one file builds AUTH", () => {
    // The two exceptions name an environment variable, and a step in a message of redis-cli.
    const command = /(?<!clientVariable\(|prepare\()"AUTH2?"\s*[,\])]/;
    expect(filesWith(command)).toEqual(["src/remote/login.ts"]);
  });

  test("one file reads redirects", () => {
    // The benchmark only recognizes them, among the errors that pass.
    expect(filesWith(/["(^:|]MOVED\b/)).toEqual([
      "src/remote/slot-map.ts",
      "src/cli/benchmark/load.ts",
    ]);
  });

  test("only the client opens links", () => {
    expect(filesWith(/\b(?:openLink|new Link|new Socket|Bun\.connect)\(/)).toEqual([
      "src/remote/open-link.ts",
      "src/remote/resp-client.ts",
      // Boxes do not speak RESP to each other.
      "src/box/peers/outgoing.ts",
      // The load of the benchmark must cost less than the server that it measures.
      "src/cli/benchmark/load.ts",
      // It only checks whether a port is open.
      "src/cli/create-cluster.ts",
    ]);
  });
});

describe("no import cycles, not even for types", () => {
  for (const top of ["src", "assembly", "test", "build"]) {
    test(`in ${top}/`, () => expect(circle(`${top}/**/*.{ts,tsx,mjs}`)).toEqual([]));
  }
});

describe("the cores use no I/O", () => {
  for (const [name, pattern] of FORBIDDEN_IN_CORES) {
    test(`they use no ${name}`, () => {
      const inImports = name.includes(":");
      const found = coreFiles.filter(({ code }) =>
        pattern.test(inImports ? code : withoutStrings(code)),
      );
      expect(found.map(({ path }) => path)).toEqual([]);
    });
  }

  test("they import no package", () => {
    const found = coreFiles.flatMap(({ path, code }) =>
      imports(code)
        .filter((specifier) => !specifier.startsWith("."))
        .map((specifier) => `${path}: ${specifier}`),
    );
    expect(found).toEqual([]);
  });
});

test("only the event loop has timers", () => {
  // The runtime's timers do not wake up the loop that has the clients' sockets: see docs/contributing/engine.md, "Sockets".
  const loops = ["src/io/event-loop.ts", "src/io/epoll/loop.ts"];
  const servers = [
    "node",
    "proxy",
    "io",
    "server",
    "replication",
    "cluster",
    "persistence",
    "engine",
  ];
  const found = servers
    .flatMap((folder) => sources(`src/${folder}/**/*.ts`))
    .filter(
      ({ path, code }) =>
        !loops.includes(path) &&
        /\b(?:setTimeout|setInterval|setImmediate|Bun\.sleep|(?:node:)?timers)\b(?!Sync)/.test(
          withoutStrings(code),
        ),
    );
  expect(found.map(({ path }) => path)).toEqual([]);
});

describe("form of files", () => {
  test("named exports only", () => {
    const found = everyFile.filter(({ code }) =>
      /^export default\b|\bas default\b/m.test(withoutStrings(code)),
    );
    expect(found.map(({ path }) => path)).toEqual([]);
  });

  test("no file only re-exports others", () => {
    const found = sources("src/**/*.ts").filter(({ code }) => {
      const statements = code.split(";").map((each) => each.trim());
      const written = statements.filter((each) => each !== "");
      return written.length > 0 && written.every((each) => /^export\b[^=(]*\bfrom\b/.test(each));
    });
    expect(found.map(({ path }) => path)).toEqual([]);
  });

  test("host imports name the file with its extension", () => {
    const found = sources("src/**/*.{ts,tsx}").flatMap(({ path, code }) =>
      imports(code)
        .filter((each) => each.startsWith(".") && !/\.(?:tsx?|css|gz|wasm|json|txt)$/.test(each))
        .map((each) => `${path}: ${each}`),
    );
    expect(found).toEqual([]);
  });

  test(`no file is longer than ${LINES_MAX} lines`, () => {
    const lengths = [...sources("src/**/*.{ts,tsx}"), ...sources("assembly/**/*.ts")].map(
      ({ path, text }) => ({ path, lines: text.split("\n").length - 1 }),
    );
    for (const { path, lines } of lengths) {
      if (lines > LINES_WANTED) process.stderr.write(`${path} is long: ${lines} lines\n`);
    }
    expect(lengths.filter(({ lines }) => lines > LINES_MAX)).toEqual([]);
  });

  test(`no line of source is wider than ${COLUMNS_MAX} columns`, () => {
    const found = everyFile
      .filter(({ path }) => !path.startsWith("test/"))
      .flatMap(({ path, text }) =>
        text
          .split("\n")
          .flatMap((line, index) => (line.length > COLUMNS_MAX ? [`${path}:${index + 1}`] : [])),
      );
    expect(found).toEqual([]);
  });

  test("no paths of a particular machine", () => {
    const machinePath = /(?:["'`\s(=])\/(?:work|home|root|Users)\/[A-Za-z]/;
    const others = ["*.md", "Dockerfile", "docs/**/*.md", ".ci/run", "package.json"];
    const files = [...everyFile, ...others.flatMap((pattern) => sources(pattern))];
    const found = files.filter(
      ({ path, text }) => path !== "test/tidy.test.ts" && machinePath.test(text),
    );
    expect(found.map(({ path }) => path)).toEqual([]);
  });

  test("the compiler finds a missing case: a switch has a default, or is the result of its function", () => {
    const found = sources("src/**/*.ts").flatMap(({ path, code }) =>
      [...code.matchAll(/^( +)switch (.*)\n([\s\S]*?)^\1\}\n(.*)/gm)]
        .filter(([, indent, , body = ""]) => !body.includes(`\n${indent}  default:`))
        .filter(
          ([, , , body = "", next = ""]) => /\b(?:break|return);/.test(body) || !/^ *\}/.test(next),
        )
        .map(([, , subject]) => `${path}: ${subject}`),
    );
    expect(found).toEqual([]);
  });

  test("no TODO comments", () => {
    const found = everyFile.filter(
      ({ path, text }) => path !== "test/tidy.test.ts" && /\b(?:TODO|FIXME|XXX|HACK)\b/.test(text),
    );
    expect(found.map(({ path }) => path)).toEqual([]);
  });
});

describe("one word has one meaning", () => {
  const files = sources("src/**/*.{ts,tsx}");
  test.each(["Site", "Survey", "Session", "Keeper"])("one type is named %s", (word) => {
    const declaration = new RegExp(
      `^export (?:abstract )?(?:class|interface|type|enum) ${word}\\b`,
      "m",
    );
    const found = files.filter(({ code }) => declaration.test(code));
    expect(found.map(({ path }) => path)).toHaveLength(1);
  });
});

describe("documents name what exists", () => {
  const documents = ["*.md", "docs/**/*.md"].flatMap((pattern) => sources(pattern));
  const file = "(?:assembly|build|src|test)/[\\w./-]*";

  test("files and folders", () => {
    const found = documents.flatMap(({ path, text }) =>
      [...text.matchAll(new RegExp(`\`(${file})\``, "g"))]
        .map(([, named = ""]) => named)
        .filter((named) => !named.startsWith("build/out/") && !existsSync(join(root, named)))
        .map((named) => `${path}: ${named}`),
    );
    expect(found).toEqual([]);
  });

  test("functions, in the forms `file` (`name`) and `name` in `file`", () => {
    const found = documents.flatMap(({ path, text }) => {
      const after = [...text.matchAll(new RegExp(`\`(${file})\`\\s\\(\`(\\w+)\``, "g"))];
      const before = [...text.matchAll(new RegExp(`\`(\\w+)\`\\sin\\s\`(${file})\``, "g"))];
      return [
        ...after.map(([, named = "", name = ""]) => ({ named, name })),
        ...before.map(([, name = "", named = ""]) => ({ named, name })),
      ]
        .filter(({ named }) => /\.\w+$/.test(named) && existsSync(join(root, named)))
        .filter(({ named, name }) => {
          const text = readFileSync(join(root, named), "utf8");
          return !new RegExp(`\\b${name}\\b`).test(text);
        })
        .map(({ named, name }) => `${path}: ${name} in ${named}`);
    });
    expect(found).toEqual([]);
  });
});
