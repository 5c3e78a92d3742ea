import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";

test("the committed files match the output of `npm run generate`", () => {
  const folder = mkdtempSync(join(tmpdir(), "kvorum-generated-"));
  mkdirSync(join(folder, "docs"));
  execFileSync(process.execPath, ["--no-warnings", "tools/generate.ts", folder], { stdio: "pipe" });
  const generated = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name).slice(folder.length + 1));
  const drifted = generated.filter((path) => readFileSync(join(folder, path), "utf8") !== readFileSync(path, "utf8"));
  const committed = readdirSync("server/lib/proto/gen").map((name) => join("server/lib/proto/gen", name));
  rmSync(folder, { recursive: true });
  expect(drifted).toEqual([]);
  expect(committed.filter((path) => !generated.includes(path))).toEqual([]);
  expect(generated.length).toBeGreaterThan(10);
});
