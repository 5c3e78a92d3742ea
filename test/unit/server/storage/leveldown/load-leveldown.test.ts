import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ARM64_MINIMUM } from "#/server/storage/leveldown/load-leveldown.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

test("the error and the manual state the newest symbol versions that leveldown's arm64 binary uses", () => {
  const binary = readFileSync("node_modules/leveldown/prebuilds/linux-arm64/node.napi.armv8.node", "latin1");
  const newest = (pattern: RegExp) =>
    binary
      .match(pattern)
      ?.toSorted(new Intl.Collator("en", { numeric: true }).compare)
      .at(-1);
  const [glibc, libstdcxx] = [newest(/(?<=\0GLIBC_)[\d.]+/g), newest(/(?<=\0GLIBCXX_)[\d.]+/g)];
  expect(ARM64_MINIMUM).toEqual({ glibc, libstdcxx });
  expect(readFileSync("docs/package.md", "utf8")).toMatch(new RegExp(`arm64 .* glibc ${glibc} .*GLIBCXX_${libstdcxx}`));
});

test.each([
  ["arm64", "On arm64 it needs glibc 2.34 or newer"],
  ["x64", "Install Kvorum again"],
])("on %s, a lock fails with the cause and the remedy if leveldown does not load", (arch, remedy) => {
  const script = `Object.defineProperties(process, { platform: { value: "linux" }, arch: { value: "${arch}" } });
    process.dlopen = () => { throw new Error("a symbol is missing"); };
    const { holdProcessLock } = await import("./server/storage/disk/process-lock.ts");
    await holdProcessLock(process.argv[1]).catch((error) => console.log(error.message));`;
  const args = ["--input-type=module", "--eval", script, join(tempFolder(), "lock")];
  const { stdout } = spawnSync(process.execPath, args, { encoding: "utf8" });
  expect(stdout).toMatch(new RegExp(`^cannot load the native module leveldown\\. ${remedy}.*a symbol is missing\\n$`));
});
