import { beforeEach, expect, test } from "bun:test";
import { hashOf } from "../../../../src/acl/user.ts";
import { uplinkWords } from "../../../../src/box/share/box-settings.ts";
import { checkSiteConfig } from "../../../../src/box/share/check.ts";
import { parseSiteConfig } from "../../../../src/box/share/config.ts";
import { nodeShareOf } from "../../../../src/box/share/node-share.ts";
import { answerShare } from "../../../../src/box/share/requests.ts";
import { adviceText } from "../../../../src/health/cause.ts";
import { backupPlanOf } from "../../../../src/keeper/backup-plan.ts";
import { BackupSchedule } from "../../../../src/keeper/backups.ts";
import { noConfig } from "../../../../src/keeper/shared-state.ts";
import { advised } from "../../../support/health/remedies.ts";
import { savedForms } from "../../../support/samples/saved-forms.ts";

const figures = { usedBytes: 50 << 20, limitBytes: 90 << 20, evicts: false, site: {} };
const nodes = [
  { ...figures, id: "a", slots: [{ first: 0, last: 9 }] },
  { ...figures, id: "b", primaryId: "a", slots: [], isSynchronized: true },
];
let text = "";
let backupCount: number | undefined;
let otherBox: string[] | undefined;
beforeEach(() => {
  otherBox = ["local"];
  backupCount = undefined;
  text = "";
});

function ask(request, refreshBoxes = async () => undefined) {
  const edit = async (change) => {
    const next = change(text);
    if (typeof next === "string") text = next;
    return next.refusal;
  };
  return answerShare(request, {
    text,
    usersOfBoxes: () => [[], otherBox],
    ownDirectives: ["maxmemory"],
    runningBoxes: () => [{ shown: "b", shareBytes: 4 * 2 ** 30, nodes }],
    refreshBoxes,
    countBackups: async () => backupCount,
    edit,
  });
}
const apply = (file: string, isTrial = false) => ask({ kind: "apply", text: file, isTrial });
const show = async () => (await ask({ kind: "show" })).lines.join("\n");
const setUser = (name: string, ...rules: string[]) =>
  ask({ kind: "setUser", name, rules, base: [], channelDefault: "resetchannels" });
const sample =
  "# the shop\nmaxmemory 1gb\nsave 60 1\nsave 10 500\nrequirepass first\nuser app on >second ~app:* +@read (~x +set)\n";

test("apply says what changes, and stores hashes", async () => {
  const lines = [
    "maxmemory: (not set) -> 1073741824; this box keeps the value of its site.conf",
    'save: (not set) -> "60 1 10 500"',
    "user app: added",
    "user default: added",
  ];
  expect([(await apply(sample, true)).lines, text]).toEqual([lines, ""]);
  expect((await apply(sample)).lines).toEqual(lines);
  for (const password of ["first", "second"])
    expect([text.includes(password), text.includes(hashOf(password))]).toEqual([false, true]);
});

test.each(savedForms)("a file that is saved with %s changes nothing", async (_, save) => {
  await apply(sample);
  expect(await apply(save(sample))).toMatchObject({ refusal: undefined, lines: [] });
});

test("what show prints is the same text, whatever bytes a user has", async () => {
  await apply(sample);
  await setUser('a"\xff\x1b', "on", "~'\xe4*", "&\\x");
  expect(await show()).toMatch(/^[ -~\n]+$/);
  expect(await apply(await show())).toMatchObject({ refusal: undefined, lines: [] });
});

test("an old output of show brings no deleted user back", async () => {
  await apply(sample);
  const old = await show();
  await ask({ kind: "deleteUsers", names: ["app"], own: [] });
  expect((await apply(old)).refusal).toContain("has changed since");
  expect(text).not.toContain("app");
});

test("a user of another box's own files stays deleted until it is made again", async () => {
  expect((await apply("user local on +get")).refusal).toContain("could not log in");
  await apply("user local on >pw +get");
  for (const lines of [["user local: deleted"], []])
    expect([(await apply("# none")).lines, text]).toEqual([lines, "deleted-user local"]);
  await setUser("local", "on");
  expect(text).toBe("user local on resetchannels -@all");
});

test.each([
  ["", "the file is empty"],
  ["hz 10\nhz fast", "line 2"],
  ["user app on >pw +nothing", "Unknown command"],
  ["port 1", "use --port"],
  ["cluster-secret-tls no", "cannot be set"],
  ["include /etc/hosts", "site.conf"],
  ["appenddirname other", "site.conf"],
  ["http-token 0123456789abcdef", "as a hash"],
  ["user atoll-node off", "the boxes log in"],
  ["deleted-user default", "other than default"],
  ["user a\ndeleted-user a", "both defined and deleted"],
  ["requirepass a\nuser default on >b", "remove one"],
  ["appendonly no", "site.conf"],
  ["replica-announce-ip 192.0.2.1", "site.conf"],
  ["maxmemory-clients 1%", "lock the boxes out"],
  ["cluster-link-sendbuf-limit 1", "lock the boxes out"],
  ["client-output-buffer-limit replica 1 0 0", "lock the boxes out"],
  ["cluster-tls-names a,b", "host names"],
  ["maxclients 10", "lock the boxes out"],
  ["maxmemory-clients 1kb", "lock the boxes out"],
  ["client-output-buffer-limit normal 100 0 0", "lock the boxes out"],
])("%j is refused", async (file, cause) => {
  expect([(await apply(file)).refusal, text]).toEqual([expect.stringContaining(cause), ""]);
});

test("the text has a limit", async () => {
  expect((await setUser("a", `~${"x".repeat(300_000)}`)).refusal).toContain("256 KiB");
});

test("a deletion is kept until all boxes have said that they lack the user", async () => {
  await setUser("app", "on");
  otherBox = undefined;
  const { lines } = await ask({ kind: "deleteUsers", names: ["app", "its"], own: [] });
  expect([lines, text]).toEqual([["user app: deleted"], "deleted-user app\ndeleted-user its"]);
  otherBox = [];
  await apply("deleted-user app");
  expect(text).toBe("deleted-user app");
  await apply("# none");
  expect(text).toBe("");
});

test("only a line that says so ends the sharing of users", async () => {
  await apply("cluster-shared-users yes");
  expect((await apply("# none")).lines).toEqual([]);
  expect((await apply("cluster-shared-users no")).lines).toEqual([
    "cluster-shared-users: yes -> no",
  ]);
});

test.each([
  ["maxmemory 512\nmaxmemory-policy allkeys-lru", "maxmemory of 512 B it deletes keys"],
  ["maxmemory 40mb", "a primary uses 50 MiB, so with a maxmemory of 40 MiB it refuses writes"],
  ["maxmemory 5gb", "the memory of b fits a maxmemory of at most 4096mb"],
  ["min-replicas-to-write 2", "stops writes"],
  ["backup-interval 24", "means seconds"],
  ["ts-retention-follows-clock yes", "deletes each time series"],
  ["backup-keep 3", "deletes up to 27 backups"],
])("%j needs a confirmation, but only when it is new", async (lines, danger) => {
  const base =
    "backup-target /backups\nbackup-key-file /key\nbackup-interval 3600\nmin-replicas-to-write 1\nmaxmemory 60mb\n";
  expect((await apply(base)).refusal).toBeUndefined();
  const before = text;
  const file = base + lines;
  expect(await apply(file, true)).toMatchObject({
    refusal: undefined,
    dangers: [expect.stringContaining(danger)],
  });
  expect([(await apply(file)).refusal, text]).toEqual([expect.stringContaining(danger), before]);
  expect((await ask({ kind: "apply", text: file, isConfirmed: true })).refusal).toBeUndefined();
  expect((await apply(`${file}\ntimeout 5`)).lines).toHaveLength(1);
});

test("a target that has more backups than stay, and the end of encryption, need a confirmation", async () => {
  const file = "backup-target /backups\nbackup-key-file /key\nbackup-keep 5";
  backupCount = 365;
  expect((await apply(file)).refusal).toContain("backup-keep 5 deletes up to 360 backups");
  backupCount = 1;
  expect((await apply(file)).refusal).toBeUndefined();
  expect((await apply(file.replace("5", "2"))).refusal).toBeUndefined();
  expect((await apply("backup-target /backups\nbackup-allow-unencrypted yes")).refusal).toContain(
    "not encrypted",
  );
});

const uplink = "uplink-target rediss://centre\nuplink-keys a:* \xc3\xa9:*\nuplink-prefix p:\n";

test("the lines of an uplink become options of its tool, and reach no node", async () => {
  const files = ["password", "cacert", "cert", "key"].map((name) => `uplink-${name}-file /${name}`);
  const more = ["uplink-rate 20kb", "UPLINK-interval 5s", "uplink-db 3", "hz 20"];
  expect((await apply(uplink + [...files, ...more].join("\n"))).refusal).toBeUndefined();
  expect(uplinkWords(parseSiteConfig(text).settings)).toEqual([
    ...["rediss://centre", "--keys=a:*", "--keys=é:*", "--prefix=p:"],
    ...["--centre-password-file=/password", "--centre-cacert=/cacert", "--centre-cert=/cert"],
    ...["--centre-key=/key", "--rate=20kb", "--interval=5s", "--db=3"],
  ]);
  expect(nodeShareOf({ ...noConfig, text }, [], {}).settings).toEqual({ hz: "20" });
  expect(await apply(await show())).toMatchObject({ refusal: undefined, lines: [] });
});

test.each([
  ["uplink-target rediss://plant:hunter2@centre", "must not have a password"],
  ["uplink-target=rediss://plant:hunter2@centre", "there is no setting uplink-target..."],
  ['uplink-target "rediss://plant:hunter2@centre', "line 4"],
  ["uplink_target rediss://plant:hunter2@centre", "line 4"],
  ["uplink-target rediss://centre hunter2", "takes one value"],
  ["uplink-password hunter2", "there is no setting uplink-password."],
  ["uplink-password-file hunter2", "needs a path"],
  ["uplink-keys", "1 to 16 patterns"],
  [`uplink-keys${" a".repeat(17)}`, "1 to 16 patterns"],
  ['uplink-keys "a\\x00"', "printable"],
  ['uplink-keys "a\\xff"', "printable"],
  ["uplink-keys b:*", "on one line"],
  ["uplink-prefix *", "ASCII characters"],
  ["uplink-rate fast", "bytes per second"],
  ["uplink-interval 0", "needs a time"],
  ["uplink-retention 365", "with their unit"],
  ["uplink-maxlen 0", "above 0"],
  ["uplink-outbox on", "yes or no"],
  ["uplink-outbox-groups 2", "needs uplink-outbox yes"],
  ["uplink-outbox no\nuplink-outbox-keys a", "cannot be combined"],
  ["uplink-outbox-keys a\nuplink-outbox-keys b", "on one line"],
  ["uplink-db -1", "number"],
  ["uplink-key-file /key", "must be set together"],
  ["uplink-target redis://centre\nuplink-cacert-file /ca", "rediss://"],
])("%j beside an uplink is refused, and no password is quoted", async (lines, cause) => {
  const { refusal } = await apply(uplink + lines);
  expect([refusal, text]).toEqual([expect.stringContaining(cause), ""]);
  expect(refusal).not.toContain("hunter2");
});

test("limits and the outbox need a confirmation when they delete more", async () => {
  const lines = ["uplink-maxlen 500", "uplink-retention 30d", "uplink-outbox yes"];
  for (const line of lines) expect((await apply(uplink + line)).refusal).toContain("deletes");
  const file = uplink + lines.join("\n");
  await ask({ kind: "apply", text: file, isTrial: false, isConfirmed: true });
  const { settings } = parseSiteConfig(text);
  expect(uplinkWords(settings).slice(4)).toEqual([
    "--centre-maxlen=500",
    "--centre-retention=30d",
    "--outbox",
  ]);
  expect((await apply(file.replace("30d", "40h"))).refusal).toContain("40h deletes");
  expect((await apply("# none")).refusal).toContain("the outbox's group stays");
  expect((await apply("# none")).refusal).not.toContain("deletes all entries");
  const widened = file.replace("uplink-keys", "uplink-keys jobs");
  expect((await apply(widened)).refusal).toContain("deletes all entries");
  expect((await apply(file.replace("30d", "40d").replace("yes", "no"))).refusal).toBeUndefined();
  expect(uplinkWords(parseSiteConfig(text).settings)).not.toContain("--outbox");
});

test("the outbox's patterns replace uplink-outbox, and need a confirmation when they delete more", async () => {
  await ask({ kind: "apply", text: `${uplink}uplink-outbox yes`, isConfirmed: true });
  expect((await set("uplink-outbox-keys", "a", "b")).refusal).toBeUndefined();
  expect(uplinkWords(parseSiteConfig(text).settings).slice(4)).toEqual([
    "--outbox-keys=a",
    "--outbox-keys=b",
    "--outbox-groups=1",
  ]);
  for (const value of ["yes", "no"])
    expect((await set("uplink-outbox", value)).refusal).toContain(
      "unset uplink-outbox-keys uplink-outbox-groups",
    );
  expect((await set("uplink-outbox-keys", "a", "c")).refusal).toContain("deletes all entries");
  expect((await apply(`${uplink}uplink-outbox yes`)).refusal).toContain("deletes all entries");
  expect((await set("uplink-target", "redis://other")).refusal).toContain("remove --outbox-of=");
});

test("the advice for turning the outbox off also works with a trusted centre", async () => {
  const outbox = "uplink-outbox-keys a\nuplink-outbox-trust-centre yes";
  await ask({ kind: "apply", text: uplink + outbox, isConfirmed: true });
  const [, names] = /config unset ([\w -]+)/.exec((await set("uplink-outbox", "no")).refusal);
  await ask({ kind: "unset", words: names.split(" "), isConfirmed: true });
  expect(text).not.toContain("outbox");
});

test("an uplink needs three lines, and another target or prefix needs a confirmation", async () => {
  for (const line of uplink.match(/.+/g))
    expect((await apply(uplink.replace(line, ""))).refusal).toContain("an uplink needs");
  expect((await apply(uplink)).refusal).toBeUndefined();
  for (const line of ["uplink-target redis://other", "uplink-prefix q:"])
    expect((await apply(uplink + line)).refusal).toContain("sends everything");
  expect((await apply(uplink.replace("a:*", "b:*"))).refusal).toBeUndefined();
  expect((await apply("# none")).refusal).toBeUndefined();
});

const set = (...words: string[]) => ask({ kind: "set", words, isTrial: false });
const unset = (...words: string[]) => ask({ kind: "unset", words, isTrial: false });
const stored = (name: string) => parseSiteConfig(text).settings.get(name);
const uplinkLines = "uplink-target redis://centre.invalid\nuplink-keys a:*\nuplink-prefix p:";

test("set and unset change one line, under any of its names", async () => {
  await apply(sample);
  const before = text;
  expect((await set("SLAVE-lazy-flush", "yes")).lines).toEqual([
    "replica-lazy-flush: (not set) -> yes",
  ]);
  expect(text.replace("replica-lazy-flush yes\n", "")).toBe(before);
  await unset("slave-lazy-flush");
  expect((await unset("hz")).warnings).toEqual(["hz is not in the shared configuration"]);
  await ask({ kind: "set", words: ["hz", "20"], isTrial: true });
  expect(text).toBe(before);
});

test("set replaces a list, but keeps the output limits of other classes", async () => {
  await apply(`${sample}${uplinkLines}\nclient-output-buffer-limit normal 8mb 0 0`);
  await set("save", "30", "2");
  await set("uplink-keys", "b:*", "c:*");
  await set("client-output-buffer-limit", "pubsub 1 2 3");
  expect([stored("save"), stored("uplink-keys")]).toEqual(["30 2", "b:* c:*"]);
  expect(stored("client-output-buffer-limit")).toMatch(/^normal 8388608 .* pubsub 1 2 3$/);
  await set("save", "");
  expect(stored("save")).toBe("");
  expect((await unset("uplink-keys")).refusal).toContain("together");
  expect((await unset("uplink-keys", "uplink-target", "uplink-prefix")).lines).toHaveLength(3);
});

test.each(["a\nuser eve on nopass", 'it\'s "x" \\n # y', "-x", "\xc3\xa0\r"])(
  "the value %j stays one value",
  async (value) => {
    await set("syslog-ident", value);
    await set("hz", "20");
    expect([stored("syslog-ident"), text.split("\n").length]).toEqual([value, 2]);
  },
);

test.each([
  ["port 1", /^port cannot be set/],
  ["maxclients 5", /lock the boxes out/],
  ["maxmemory 1mb", /add --yes/],
  ["hz often", /^argument/],
  ["maxmemroy 1gb", /Did you mean 'maxmemory'/],
  ["#hz 1", /no setting/],
  ["requirepass=hunter2 x", /separate arguments/],
  ["http-token hunter2", /cannot be stored/],
  ["user atoll-node off", /cannot change/],
  ["user app", /all rules/],
  ["user app >my hunter2", /Syntax error/],
  ["backup-keep 3", /need backup-target/],
  ["backup-configuration maybe", /yes or no/],
])("set %s is refused", async (line, reason) => {
  const { refusal } = await set(...line.split(" "));
  expect(refusal).toMatch(reason);
  expect(refusal).not.toContain("hunter2");
  expect(text).toBe("");
});

test("set asks before a new target loses backups", async () => {
  backupCount = 40;
  await set("backup-key-file", "/key");
  expect((await set("backup-target", "/mnt/nas")).refusal).toContain("deletes up to 10 backups");
});

test("set replaces all rules of a user, and unset keeps it from returning", async () => {
  await set("user", "local", "on", ">old", "+@all");
  await set("user", "local", "on", ">new one", "+get");
  expect(text).toMatch(new RegExp(`^user local on [^#]*#${hashOf("new one")} [^#]*-@all \\+get$`));
  await unset("user", "local");
  await unset("user", "local");
  expect(text).toBe("deleted-user local");
});

test("requirepass changes only the password of a restricted default user", async () => {
  await apply("user default on >old ~a:* +get");
  const expected = text.replace(hashOf("old"), hashOf("new"));
  await set("requirepass", "new");
  expect((await unset("requirepass")).refusal).toContain("unset user default");
  expect((await set("requirepass", "")).refusal).toContain("always has a password");
  expect(text).toBe(expected);
  await apply("requirepass old");
  await unset("requirepass");
  expect(text).toBe("");
});

test("two edits that begin with the same text both last, and the later one names what it replaces", async () => {
  const replies = await Promise.all([set("hz", "20"), set("timeout", "9"), set("hz", "30")]);
  expect([text, replies[2].lines]).toEqual(["hz 30\ntimeout 9", ["hz: 20 -> 30"]]);
});

test.each(["yes", "no"])("backup-configuration %s outlasts a file without it", async (value) => {
  await set("backup-configuration", value);
  await apply("hz 20");
  expect(stored("backup-configuration")).toBe(value);
  await unset("backup-configuration");
  expect(text).toBe("hz 20");
});

test.each([[["default"]], [undefined]])(
  "requirepass lifts no rules of a box whose users are %j",
  async (users) => {
    otherBox = users;
    expect((await set("RequirePass", "new")).refusal).toContain("set user default");
    expect(text).toBe("");
    await set("user", "default", "on", ">old", "+get");
    expect((await set("requirepass", "new")).lines).toEqual(["user default: changed"]);
  },
);

test.each(["-flushall", "on +@all", "on >new -flushall"])(
  "set user default %s asks first",
  async (rules) => {
    const words = ["user", "default", ...rules.split(" ")];
    expect((await set(...words)).refusal).toMatch(/replaces all rules.*add --yes/);
    expect((await ask({ kind: "set", words, isConfirmed: true })).lines).toHaveLength(1);
    expect((await set("user", "default", "off")).refusal).toBeUndefined();
  },
);

test("apply asks before it locks a working user out, unless the line says off", async () => {
  await apply("user app on >pw +get");
  expect((await apply("user default >new")).refusal).toContain("could not log in");
  expect((await apply("user app -flushall")).refusal).toMatch(/could not log in.*add --yes/);
  expect((await apply("user app on >pw")).refusal).toContain("could not run any command");
  for (const file of ["user app off", "user app on"])
    expect((await apply(file)).refusal).toBeUndefined();
});

/** Returns the words of the advice that the first group of `pattern` finds in a refusal. */
const adviceIn = ({ refusal }, pattern: RegExp): string[] => pattern.exec(refusal)[1].split(" ");

test("the advice for an empty requirepass restores the site's password, and lifts no rules", async () => {
  await apply("requirepass old");
  await unset(...adviceIn(await set("requirepass", ""), /unset (.*)/));
  expect(text).toBe("");
  for (const attempt of [() => set("requirepass", ""), () => unset("requirepass")]) {
    await apply("user default on >old ~a:* +get");
    await setUser(...adviceIn(await attempt(), /ACL SETUSER ([\w ]+)/));
    expect(text).toMatch(/^user default on nopass .*~a:\* .*-@all \+get$/);
  }
});

test.each(["", "uplink-outbox-groups 2", "uplink-outbox-keys a"])(
  "the advised way ends an outbox with %j",
  async (line) => {
    await ask({ kind: "apply", text: `${uplink}uplink-outbox yes\n${line}`, isConfirmed: true });
    await unset(...adviceIn(await set("uplink-keys", "b:*"), /atoll config unset (.*?),/));
    expect((await set("uplink-keys", "b:*")).refusal).toBeUndefined();
  },
);

test("an outdated file and a short interval are accepted in the advised form", async () => {
  await apply("backup-key-file /key\nbackup-target /backups");
  const old = await show();
  await set("backup-interval", ...adviceIn(await set("backup-interval", "24"), /Write (\w+)/));
  expect(stored("backup-interval")).toBe("24h");
  await apply(old.replace(adviceIn(await apply(old), /remove the line "(.*)"/).join(" "), ""));
  expect(text).toBe("backup-key-file /key\nbackup-target /backups");
});

test("a refusal does not point to a site.conf that would refuse the line, too", () => {
  expect(checkSiteConfig("appendonly no", true)).toEndWith(
    "need appendonly yes, and atoll durable --off ends them",
  );
  expect(checkSiteConfig("tls-auth-clients yes")).toEndWith("site.conf with http-tls yes");
});

test("the first password of the user default comes with a warning", async () => {
  expect((await apply("requirepass one")).warnings.join()).toContain("can no longer log in");
  expect((await apply("requirepass two")).warnings).toEqual([]);
});

test("a new target needs a key or the choice of none, which --yes does not make", async () => {
  const force = (file: string) => ask({ kind: "apply", text: file, isConfirmed: true });
  expect((await force("backup-target /a")).refusal).toContain("set backup-key-file");
  await set(...adviceIn(await set("backup-target", "/a"), /first set (.*)/));
  expect((await set("backup-target", "/a")).refusal).toBeUndefined();
  expect((await force("backup-target /a")).refusal).toContain("without a key");
  text = "backup-key-file /key\nbackup-target /a";
  expect((await force("backup-target /a")).refusal).toContain("without a key");
});

test.each([
  ["a key", (advice) => advised("encrypt-backups", advice)[0].replace("PATH", "/key")],
  ["none", (advice) => advised("allow-unencrypted-backups", advice)[0]],
])("existing backups continue with a note, until the operator chooses %s", async (_, commandIn) => {
  const notes = () => {
    const schedule = new BackupSchedule();
    schedule.follow(backupPlanOf((name) => parseSiteConfig(text).settings.get(name), String));
    return schedule.notes;
  };
  text = "backup-target /a";
  expect((await set("hz", "20")).refusal).toBeUndefined();
  expect((await set("backup-target", "/b")).refusal).toContain("without a key");
  await set(...commandIn(adviceText(notes()[0])).split(" ").slice(3));
  expect(notes()).toEqual([]);
});

test("a limit is compared with the memory that the nodes use at the time of the request", async () => {
  const { usedBytes } = nodes[0];
  const refresh = async () => {
    nodes[0].usedBytes = 80 << 20;
  };
  const { dangers } = await ask({ kind: "apply", text: "maxmemory 70mb", isTrial: true }, refresh);
  nodes[0].usedBytes = usedBytes;
  expect(dangers).toEqual([expect.stringContaining("a primary uses 80")]);
});
