import { expect, test } from "bun:test";
import { ByteSink } from "../../../../src/base/bytes/byte-sink.ts";
import { latin1, latin1Text } from "../../../../src/base/bytes/bytes.ts";

test.each([0, 32, 33, 255, 5000])(
  "pieces of %d bytes are kept in order while the buffer grows",
  (length) => {
    const text = "\xffab".repeat(length).slice(0, length);
    const sink = new ByteSink();
    sink.append(text);
    sink.byte(0);
    sink.append(latin1(text));
    expect(latin1Text(sink.bytes())).toBe(`${text}\0${text}`);
  },
);
