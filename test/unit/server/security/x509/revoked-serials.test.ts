import { expect, test } from "vitest";
import { revokedSerials } from "#/server/security/x509/revoked-serials.ts";

const der = (tag: number, ...parts: readonly (readonly number[])[]): number[] => {
  const content = parts.flat();
  const length = content.length < 0x80 ? [content.length] : [0x82, content.length >> 8, content.length & 0xff];
  return [tag, ...length, ...content];
};
const text = (value: string): number[] => [...Buffer.from(value)];
const time = der(0x17, text("260101000000Z"));
const header = [...der(0x02, [1]), ...der(0x30), ...der(0x30, der(0x31))];
const entry = (...serial: number[]): number[] => der(0x30, der(0x02, serial), time);
const list = (...fields: readonly (readonly number[])[]): Uint8Array =>
  Uint8Array.from(der(0x30, der(0x30, header, ...fields), der(0x30), der(0x03, [0])));

test.each([
  ["no entries", list(time), []],
  ["no entries and a next update time", list(time, time, der(0xa0, der(0x30))), []],
  ["two entries and no next update time", list(time, der(0x30, entry(3), entry(0, 0x9f))), ["03", "009f"]],
  ["one entry and a next update time", list(time, der(0x18, text("20600101000000Z")), der(0x30, entry(7))), ["07"]],
  [
    "100 entries",
    list(time, der(0x30, ...Array.from({ length: 100 }, (_, i) => entry(i)))),
    expect.objectContaining({ length: 100 }),
  ],
])("parses a CRL with %s", (_label, bytes, serials) => {
  expect(revokedSerials(bytes)).toEqual(serials);
});

test.each([
  ["empty input", new Uint8Array()],
  ["PEM", Uint8Array.from(text("-----BEGIN X509 CRL-----\n"))],
  ["a truncated CRL", list(time, der(0x30, entry(3))).subarray(0, 30)],
  ["a CRL without an update time", list()],
])("rejects %s", (_label, bytes) => {
  expect(() => revokedSerials(bytes)).toThrow(/revocation list|DER/);
});
