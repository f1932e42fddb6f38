/** One node as a line of nodes.conf and of CLUSTER NODES. */
import { describe, expect, test } from "bun:test";
import { NodeFlag } from "../../../../src/cluster/bus/message.ts";
import { nodeFlagsText, nodeLine } from "../../../../src/cluster/file/node-line.ts";
import { me, other, record, third } from "../../../support/cluster/nodes-conf.ts";

describe("writing", () => {
  test("writes flags in Redis's order", () => {
    expect(nodeFlagsText(0)).toBe("noflags");
    expect(nodeFlagsText(NodeFlag.meet | NodeFlag.migrateTo)).toBe("noflags");
    expect(nodeFlagsText(1023)).toBe("myself,master,slave,fail?,fail,handshake,noaddr,nofailover");
  });

  test("writes migrations by slot; one in both directions is migrating", () => {
    const migrating = [
      { slot: 900, nodeId: other },
      { slot: 7, nodeId: other },
    ];
    const importing = [
      { slot: 8, nodeId: third },
      { slot: 7, nodeId: third },
    ];
    expect(nodeLine(record({ migrating, importing }))).toBe(
      `${me} 127.0.0.1:7000@17000 myself,master - 0 0 0 connected ` +
        `[7->-${other}] [8-<-${third}] [900->-${other}]`,
    );
  });
});
