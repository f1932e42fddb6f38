import { describe, expect, test } from "bun:test";
import { describeOutlook } from "../../../../../src/cli/sentinel/report.ts";
import { failoverOutlook } from "../../../../../src/deployment/findings/sentinel/outlook.ts";
import { parseServerInfo } from "../../../../../src/sentinel/watch/server-info.ts";

const place = (machine, port) => {
  const ip = `10.0.0.${machine}`;
  return { host: ip, ip, machine: ip, port };
};
const seen = (where, id, more = {}) => ({
  place: where,
  id,
  contact: "good",
  downMs: 0,
  priority: 100,
  offset: 50,
  isLinkUp: true,
  linkDownMs: 0,
  ...more,
});

/** Three machines, each with a server and a sentinel. The first has the primary, and the second the best replica. */
function healthy() {
  const machines = [1, 2, 3];
  const [at, watchers] = [6379, 26379].map((port) => machines.map((each) => place(each, port)));
  const infoOf = (index) => ({
    ...parseServerInfo(`\nrole:${index === 0 ? "master" : "slave"}\r\nmaster_replid:h\r`),
    runId: `r${index}`,
    offset: 50,
    isLinkUp: index > 0,
    priority: 10 * index,
    primary: index === 0 ? undefined : at[0],
  });
  const user = () => ({
    isOn: true,
    needsPassword: true,
    passwordHashes: ["x"],
    mayReplicate: true,
  });
  return {
    name: "m",
    sentinels: watchers.map((where, index) => ({
      place: where,
      id: `s${index}`,
      isAtoll: false,
      isTilted: false,
      isFailingOver: false,
      quorum: 2,
      downAfterMs: 1000,
      epoch: 0,
      primary: seen(at[0], "r0"),
      replicas: [1, 2].map((each) => seen(at[each], `r${each}`)),
      peers: watchers.flatMap((peer, each) => (each === index ? [] : seen(peer, `s${each}`))),
    })),
    servers: at.map((where, index) => ({
      place: where,
      info: infoOf(index),
      hasFile: true,
      hasFailedRewrite: false,
      settings: { user: "", passwordHash: "x", replicasToWrite: 0 },
      absent: [],
      forbidden: [],
      users: new Map([["default", user()]]),
    })),
    unaskedSentinels: [],
    unaskedServers: [],
  };
}

/** Puts a scenario's servers and sentinels into the form of a fleet's nodes. */
function nodesOf({ sentinels, servers, unaskedServers }) {
  const factsOf = (info) => ({
    ...info,
    role: info.role === "master" ? "primary" : "replica",
    link: { state: info.isLinkUp ? "up" : "down" },
    replication: { ...info, id: info.replicationId, source: "10.0.0.1:6379" },
  });
  return [
    ...sentinels.map(({ place, isAtoll, isTilted }) => ({
      place,
      facts: { product: isAtoll ? "Atoll" : "Redis", isTilted },
    })),
    ...servers.map(({ place, info, ...setup }) => ({ place, facts: factsOf(info), setup })),
    ...unaskedServers.map(({ place, ...problem }) => ({ place, problem })),
  ];
}

function report(change) {
  const facts = healthy();
  change(facts);
  const group = { name: facts.name, views: facts.sentinels, unasked: facts.unaskedSentinels };
  const outlook = failoverOutlook({ isThorough: true, nodes: nodesOf(facts) }, group);
  return { ...outlook, text: describeOutlook(group, outlook) };
}

const set = (all, values) => {
  for (const each of all) Object.assign(each, values);
};
const peers = (facts) => facts.sentinels.flatMap((each) => each.peers);
const primaries = (facts) => facts.sentinels.map((each) => each.primary);
const replicaInfos = (facts) => facts.servers.slice(1).map(({ info }) => info);
const userAt = (facts, index) => facts.servers[index].users.get("default");
const refused = { code: "denied", text: "no" };

function addGhosts(facts, count) {
  for (let index = 0; index < count; index++) {
    const where = place(10 + index, 26379);
    facts.unaskedSentinels.push({ place: where, code: "silent", text: "" });
    for (const each of facts.sentinels)
      each.peers.push(seen(where, `g${index}`, { contact: "silent" }));
  }
}

function unask(facts, kind, count, code) {
  const list = kind === "servers" ? facts.unaskedServers : facts.unaskedSentinels;
  for (const each of facts[kind].splice(-count)) list.push({ place: each.place, code, text: "no" });
}

test("a healthy setup has no findings", () => {
  expect(report(() => {}).text).toBe(
    "m: primary 10.0.0.1:6379, 2 replicas, 3 sentinels, quorum 2\n" +
      "A failover would succeed now.\nIt would promote 10.0.0.2:6379.\n",
  );
});

test("the choice follows priority, then offset, then run ID", () => {
  const chosen = (change) =>
    report(change)
      .candidates.map(({ host }) => host.at(-1))
      .join();
  expect(chosen((facts) => set([facts.servers[2].info], { priority: 1, offset: 1 }))).toBe("3");
  expect(chosen((facts) => set([facts.servers[2].info], { priority: 10, offset: 51 }))).toBe("3,2");
  expect(chosen((facts) => set(replicaInfos(facts), { priority: 10 }))).toBe("2,3");
});

const cases = {
  no: [
    [
      "down for 60 s, and has not been replaced",
      (f) => {
        set(primaries(f), { contact: "silent", downMs: 60_000 });
        f.unaskedServers.push({ place: f.servers.shift().place, code: "silent", text: "" });
      },
    ],
    ["quorum is 4, but the number of known sentinels is 3", (f) => set(f.sentinels, { quorum: 4 })],
    ["only 3 of 6 sentinels would vote, and 4 are needed", (f) => addGhosts(f, 3)],
    ["cannot log in to sentinel 10.0.0.1:26379", (f) => set(peers(f), { contact: "refused" })],
    ["get no reply from sentinel 10.0.0.2:26379", (f) => set(peers(f), { contact: "silent" })],
    [
      "counts for the majority, but does not monitor 'm'",
      (f) => unask(f, "sentinels", 2, "stranger"),
    ],
    ["too few sentinels are out of TILT", (f) => set(f.sentinels.slice(1), { isTilted: true })],
    [
      "failover is in progress at 10.0.0.2:26379",
      (f) => set([f.sentinels[1]], { isFailingOver: true }),
    ],
    [
      "Sentinel 10.0.0.3:26379 names 10.0.0.9:6379",
      (f) => set([f.sentinels[2]], { primary: seen(place(9, 6379), "z") }),
    ],
    ["cannot log in to server 10.0.0.1:6379", (f) => set(primaries(f), { contact: "refused" })],
    ["get no reply from server 10.0.0.1:6379", (f) => set(primaries(f), { contact: "silent" })],
    [
      "is monitored as the primary, but is a replica",
      (f) => set([f.servers[0].info], { role: "slave" }),
    ],
    ["The sentinels know no replica", (f) => set(f.sentinels, { replicas: [] })],
    ["its replica-priority is 0", (f) => set(replicaInfos(f), { priority: 0 })],
    ["it is loading its data", (f) => set(replicaInfos(f), { isLoading: true })],
    ["it is a primary itself", (f) => set(replicaInfos(f), { role: "master" })],
    [
      "down for 11 s, and the limit is 10 s",
      (f) => set(replicaInfos(f), { isLinkUp: false, linkDownMs: 11_000 }),
    ],
    [
      "old data or none. The sentinels would",
      (f) => set([f.servers[1].info], { isLinkUp: false, linkDownMs: -1000 }),
    ],
    [
      "not that of the primary. The sentinels would",
      (f) => set([f.servers[1].info], { replicationId: "other" }),
    ],
    ["does not have CONFIG REWRITE", (f) => set([f.servers[1]], { absent: ["CONFIG REWRITE"] })],
    [
      "ACL SETUSER u +slaveof",
      (f) => set([f.servers[1]], { forbidden: [{ user: "u", command: "SLAVEOF" }] }),
    ],
    [
      "announce 127.0.0.1:6379. Other machines",
      (f) => set([f.servers[0].place], { host: "127.0.0.1", ip: "127.0.0.1" }),
    ],
  ],
  yes: [
    ["10.0.0.11:26379 does not reply, but still counts", (f) => addGhosts(f, 2)],
    ["Sentinel 10.0.0.1:26379 is in TILT", (f) => set([f.sentinels[0]], { isTilted: true })],
    ["differ in quorum: 3 at 10.0.0.1:26379", (f) => set([f.sentinels[0]], { quorum: 3 })],
    ["have the same ID", (f) => set([f.sentinels[0]], { id: "s1" })],
    ["does not know sentinel 10.0.0.3:26379", (f) => f.sentinels[0].peers.pop()],
    [
      "All sentinels are on the primary's machine",
      (f) =>
        set(
          f.sentinels.map((each) => each.place),
          { machine: "10.0.0.1" },
        ),
    ],
    ["Too many sentinels (10.0.0.1:26379) are on", (f) => set(f.sentinels, { quorum: 3 })],
    [
      "has had no link for 10 s",
      (f) => set(replicaInfos(f), { isLinkUp: false, linkDownMs: 10_000 }),
    ],
    [
      "The primary 10.0.0.1:6379 could not return as a replica of 10.0.0.2:6379 and 10.0.0.3:6379: it has no masterauth",
      (f) => set([f.servers[0].settings], { passwordHash: undefined }),
    ],
    ["masterauth is not the password there", (f) => set([userAt(f, 1)], { passwordHashes: ["y"] })],
    ["refused where no password is set", (f) => set([userAt(f, 1)], { needsPassword: false })],
    ["'default' is missing or disabled there", (f) => set([userAt(f, 1)], { isOn: false })],
    ["is not allowed to run PSYNC there", (f) => set([userAt(f, 1)], { mayReplicate: false })],
    ["runs without a configuration file", (f) => set([f.servers[1]], { hasFile: false })],
    ["has failed to rewrite", (f) => set([f.servers[1]], { hasFailedRewrite: true })],
    ["would refuse writes", (f) => set([f.servers[1].settings], { replicasToWrite: 2 })],
    ["10.0.0.3:6379 does not have SLAVEOF", (f) => set([f.servers[2]], { absent: ["SLAVEOF"] })],
    [
      "can change its role, but cannot complete",
      (f) => {
        set(f.sentinels, { isAtoll: true });
        set(f.servers, { absent: ["CONFIG REWRITE", "MULTI"] });
      },
    ],
    [
      "The primary 10.0.0.1:6379 is down",
      (f) => {
        set(primaries(f), { contact: "silent", downMs: 5000 });
        set(replicaInfos(f), { isLinkUp: false, linkDownMs: 14_000 });
        f.unaskedServers.push({ place: f.servers.shift().place, code: "silent", text: "" });
      },
    ],
  ],
  unknown: [
    ["Not checked: Server 10.0.0.3:6379: no.", (f) => unask(f, "servers", 1, "denied")],
    ["Not checked: Sentinel 10.0.0.3:26379: no.", (f) => unask(f, "sentinels", 1, "silent")],
    [
      "can log in to a new primary (masterauth): no.",
      (f) => set([f.servers[0]], { settings: refused }),
    ],
    [
      "has the commands that a failover needs: no.",
      (f) => set([f.servers[0]], { absent: refused }),
    ],
    [
      "may change the role of 10.0.0.1:6379: no.",
      (f) => set([f.servers[0]], { forbidden: refused }),
    ],
    [
      "Which replicas 10.0.0.1:6379 accepts: no.",
      (f) => f.servers[0].users.set("default", refused),
    ],
  ],
};

for (const [expected, rows] of Object.entries(cases)) {
  describe(`the answer is ${expected}`, () => {
    test.each(rows)("%s", (words, change) => {
      const { answer, text } = report(change);
      expect(text).toContain(words);
      expect(answer).toBe(expected);
      expect(text.includes("\nA failover would succeed")).toBe(expected === "yes");
    });
  });
}

test("a server's text neither steers the terminal nor adds a line", () => {
  const text = "\x1b[2J\nA failover would succeed now.\u202e";
  const shown = report((facts) =>
    set([facts.servers[0]], { absent: { code: "denied", text } }),
  ).text;
  expect(shown).toContain("\\x1b[2J\\nA failover would succeed now.\\xe2\\x80\\xae");
});

test("sentinels that do not know each other are not told to lower their quorum", () => {
  const { text } = report((facts) => set(facts.sentinels, { peers: [] }));
  expect(text).toContain("They find each other through the primary");
  expect(text).not.toContain("quorum 1");
});
