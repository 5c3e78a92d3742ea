import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { followEndpointsFile, readEndpointsFile } from "#/server/cli/proxy/gateway-endpoints.ts";
import { addressOf } from "#/server/api/proxy/tcp/remote-picker.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

function fileWith(text: string | Buffer): string {
  const path = join(tempFolder(), "endpoints");
  writeFileSync(path, text);
  return path;
}

test.each([
  ["https://a:1,http://b:2", ["a:1", "b:2"]],
  [" a:1\r\n[::1]:2,\n", ["a:1", "[::1]:2"]],
  ["http://a:1/;http://b:2/; c:3;\n;;", ["a:1", "b:2", "c:3"]],
  ["# members\r\na:65535 # b:1\r\n#c:1", ["a:65535"]],
])("the file %j lists %j", async (text, addresses) => {
  expect((await readEndpointsFile(fileWith(text))).map(addressOf)).toEqual(addresses);
});

test("the file may be UTF-16 with a byte-order mark", async () => {
  const path = fileWith(Buffer.from("\uFEFFa:1\r\n", "utf16le"));
  expect((await readEndpointsFile(path)).map(addressOf)).toEqual(["a:1"]);
});

test.each([
  ["UTF-16 without a byte-order mark", Buffer.from("a:1\r\n", "utf16le"), "UTF-16"],
  ["a legacy encoding", Buffer.from("# é\na:1", "latin1"), "not valid UTF-8"],
  ["a comment of an INI file", "a:1\n; b:2", 'begin a comment with "#"'],
])("the error for %s names the file and the cause", async (_, content, cause) => {
  const path = fileWith(content);
  await expect(readEndpointsFile(path)).rejects.toThrow(path);
  await expect(readEndpointsFile(path)).rejects.toThrow(cause);
});

test.each(["a:65536", "a:", "a", "ENDPOINTS=a:1", "'a:1", "“http://a:1”", "http://a:1/|http://c:2"])(
  "a file with %j is refused",
  async (text) => {
    await expect(readEndpointsFile(fileWith(`b:1,${text}`))).rejects.toThrow(`"${text}" in `);
  },
);

test("each change of the file is applied once, and each problem is logged once and changes nothing", async () => {
  const path = fileWith("a:1");
  const events: string[] = [];
  const warn = (_: string, fields?: Readonly<Record<string, unknown>>): void =>
    void events.push(String(fields?.["error"]));
  const logger = { debug: () => {}, info: () => {}, warn, error: warn };
  let idle = Promise.withResolvers<void>();
  const clock = new (class extends ManualClock {
    override after(delayMs: number, run: () => void) {
      idle.resolve();
      return super.after(delayMs, run);
    }
  })();
  followEndpointsFile(path, { initial: await readEndpointsFile(path), clock, logger }, async (remotes) => {
    if (remotes[0]?.host === "self") throw new Error("a loop");
    events.push(remotes.map(addressOf).join());
  });
  for (const text of ["a:1\n", "a:1,b:2", "", "b", "self:1", undefined, "a:1,b:2", "b:2"]) {
    if (text === undefined) rmSync(path);
    else writeFileSync(path, text);
    for (let count = 0; count < 2; count++) {
      idle = Promise.withResolvers<void>();
      clock.advance(1000);
      await idle.promise;
    }
  }
  expect(events).toEqual([
    "a:1,b:2",
    `no endpoints found in ${path}`,
    `"b" in ${path} is not a valid host and port`,
    "a loop",
    expect.stringContaining("ENOENT"),
    "b:2",
  ]);
});
