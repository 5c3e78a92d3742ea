import { execFileSync, spawnSync } from "node:child_process";
import { expect, test } from "vitest";
import { LAST_NODE_WITH_FLAG } from "#/server/lib/v8/removed-flags.ts";

/** Tunes the collector in a process that reports this version of Node, and returns the flags that it has set. */
function flagsSetOn(version: string): { readonly flags: readonly string[]; readonly stderr: string } {
  const sources = new URL("../../../../../server/lib/v8/", import.meta.url).href;
  const program = `
    import v8 from "node:v8";
    import { syncBuiltinESMExports } from "node:module";
    Object.defineProperty(process.versions, "node", { value: "${version}" });
    const set = v8.setFlagsFromString;
    v8.setFlagsFromString = (flag) => (console.log(flag), set(flag));
    syncBuiltinESMExports();
    (await import("${sources}tune-collector.ts")).tuneCollector();
    (await import("${sources}major-collection.ts")).setBufferTrigger(false);
    process.exit();`;
  const { stdout, stderr } = spawnSync(process.execPath, ["--input-type=module", "--eval", program], {
    encoding: "utf8",
  });
  return { flags: [...stdout.matchAll(/^--(?:no-)?([\w-]+)/gm)].map(([, name]) => name), stderr };
}

test("the pinned Node has every flag that a member sets, and gets them all", () => {
  const { flags, stderr } = flagsSetOn(process.versions.node);
  const options = execFileSync(process.execPath, ["--v8-options"], { encoding: "utf8" });
  expect(flags).toEqual(expect.arrayContaining(Object.keys(LAST_NODE_WITH_FLAG)));
  expect(flags.filter((name) => !options.includes(`  --${name} `))).toEqual([]);
  expect(stderr).toBe("");
});

test("a later Node gets no flag that V8 has removed", () => {
  const { flags } = flagsSetOn("99.0.0");
  expect(flags).toContain("expose-gc");
  expect(flags.filter((name) => name in LAST_NODE_WITH_FLAG)).toEqual([]);
});
