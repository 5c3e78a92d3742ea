import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { KEPT_FOLDERS } from "#/tools/kubernetes/host-changes.ts";

test("the demo's page lists every folder that stays after --down", () => {
  const page = readFileSync("docs/demo.md", "utf8");
  expect(KEPT_FOLDERS.filter((folder) => !page.includes(`\`${folder}\``))).toEqual([]);
});
