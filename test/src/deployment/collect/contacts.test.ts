import { describe, expect, test } from "bun:test";
import { splitAddress } from "../../../../src/base/net/address.ts";
import { reportLines, reportOf } from "../../../../src/cli/status/report.ts";
import { stateOf } from "../../../../src/dashboard/page/data/shards.ts";
import { withCutLinks } from "../../../../src/deployment/collect/contacts.ts";
import { changed, sampleFacts, sampleFleet } from "../../../support/dashboard/sample-fleets.ts";

const denied = { facts: null, problem: { code: "denied", text: "wrong password" } };

describe.each(["servers", "cluster", "sentinel"])(
  "a replica in a deployment of the kind %s",
  (kind) => {
    const base = sampleFleet({ kind, primaries: 1, replicas: 1 });
    const says = (more) => ({ replication: { ...sampleFacts().replication, ...more } });

    function shown({ lagSeconds = 1, hears = true, lagBytes = 0, isListed = true, replica }) {
      const listed = isListed ? [{ ...splitAddress(base.nodes[1].address), lagSeconds }] : [];
      const fleet = changed(base, {
        0: { facts: says({ replicaCount: listed.length, replicas: listed }) },
        1: replica ?? {
          facts: { ...says({ hearsPrimary: hears }), link: { state: "up", lagBytes } },
        },
      });
      const nodes = withCutLinks(fleet.nodes);
      const report = reportOf("", { ...fleet, nodes });
      return { report, text: reportLines(report).join("\n"), badge: stateOf(nodes[1])[1] };
    }

    test.each([
      ["is connected", {}],
      ["has a few writes on their way", { lagBytes: 1000 }],
      ["gets no pings from an idle primary", { hears: false }],
    ])("is in sync if it %s", (_, facts) => {
      const { report, text, badge } = shown(facts);
      expect([report.verdict, badge]).toEqual(["healthy", "In sync"]);
      expect(text).toContain("1 replica is in sync");
    });

    test.each([
      ["has stopped acknowledging", { lagSeconds: 5 }, "link-silent"],
      ["has done so, and cannot be asked", { lagSeconds: 25, replica: denied }, "link-silent"],
      ["acknowledges, but receives nothing", { hears: false, lagBytes: 14 }, "link-silent"],
      ["was dropped by its primary", { isListed: false }, "link-silent"],
      ["is far behind", { lagBytes: 8 << 20 }, "lag"],
    ])("is not in sync if it %s", (_, facts, code) => {
      const { report, text, badge } = shown(facts);
      expect([report.verdict, report.findings[0].code]).toEqual(["at-risk", code]);
      expect(badge).not.toBe("In sync");
      expect(text).not.toContain("is in sync");
      if (facts.replica === undefined) expect(text).toContain("(not in sync)");
    });
  },
);
