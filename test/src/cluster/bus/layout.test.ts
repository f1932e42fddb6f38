/** The offsets and sizes of the fields of bus messages. */
import { describe, expect, test } from "bun:test";
import { encodeMessage } from "../../../../src/cluster/bus/encode.ts";
import { HEADER_BYTES, Header } from "../../../../src/cluster/bus/layout.ts";
import { NodeFlag } from "../../../../src/cluster/bus/message.ts";
import { plainMessage } from "../../../support/cluster/messages.ts";

describe("layout", () => {
  test("each header field has the offset of clusterMsg", () => {
    const bytes = encodeMessage({
      ...plainMessage({ type: "failoverAuthRequest" }),
      currentEpoch: 0x1_2233_4455_6677,
      replicationOffset: 2 ** 53 - 1,
      primaryId: "f".repeat(40),
      myIp: "10.1.2.3",
      plainPort: 0x0102,
      flags: NodeFlag.replica,
      state: "fail",
      messageFlags: 2,
    });
    const hex = (at: number, length: number): string => bytes.slice(at, at + length).toHex();
    const text = (at: number, length: number): string =>
      String.fromCharCode(...bytes.subarray(at, at + length));
    expect(bytes.length).toBe(2256);
    expect(text(0, 4)).toBe("RCmb");
    expect(hex(4, 12)).toBe("000008d000011b5800050000");
    expect(hex(16, 24)).toBe("0001223344556677" + "0000000000000005" + "001fffffffffffff");
    expect(text(40, 40)).toBe("0123456789abcdef0123456789abcdef01234567");
    expect(text(2128, 40)).toBe("f".repeat(40));
    expect(text(2168, 9)).toBe("10.1.2.3\0");
    expect(hex(2214, 2)).toBe("0000");
    expect(hex(2246, 10)).toBe("01024268" + "0002" + "01" + "020000");
  });

  test("a hostname and its NUL are padded to 8 bytes", () => {
    for (const [hostname, padded] of [
      ["seven77", 8],
      ["eight888", 16],
    ] as const) {
      const bytes = encodeMessage(
        plainMessage({ type: "ping", gossip: [], extensions: { hostname } }),
      );
      expect(bytes.length).toBe(HEADER_BYTES + 8 + padded);
      expect(bytes.slice(HEADER_BYTES, HEADER_BYTES + 8).toHex()).toBe(
        `000000${(8 + padded).toString(16).padStart(2, "0")}00000000`,
      );
      expect(bytes[Header.messageFlags.offset]).toBe(4);
      expect(bytes[Header.extensions.offset + 1]).toBe(1);
    }
  });

  test("has a module message", () => {
    const bytes = encodeMessage(
      plainMessage({
        type: "module",
        moduleId: 0x0102n,
        moduleType: 9,
        payload: Uint8Array.of(1, 2),
      }),
    );
    expect(bytes.length).toBe(2256 + 13 + 2);
    expect(bytes.slice(2256).toHex()).toBe("0201000000000000" + "00000002" + "09" + "0102");
  });
});
