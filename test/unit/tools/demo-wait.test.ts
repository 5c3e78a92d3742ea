import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { waitForObject } from "#/tools/demo/wait-for-object.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

test("the demo waits until a deleted pod has been created again", async () => {
  const calls = join(tempFolder(), "calls");
  const script = 'echo "$*" >> "$0"; [ "$(wc -l < "$0")" -lt 3 ] || echo "$2"';
  await waitForObject({ displayName: "kubectl", path: "sh", args: ["-c", script, calls] }, "demo", "pod/example-0");
  expect(readFileSync(calls, "utf8")).toBe(
    "get pod/example-0 --namespace=demo --ignore-not-found --output=name\n".repeat(3),
  );
});
