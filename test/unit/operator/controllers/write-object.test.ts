import { globSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";

test("only write-object.ts creates or applies objects, so that none lacks its inherited metadata", () => {
  const writers = globSync("operator/controllers/**/*.ts").filter((path) =>
    /\b(client|applier)\s*\.(create|apply)\(/.test(readFileSync(path, "utf8")),
  );
  expect(writers).toEqual(["operator/controllers/write-object.ts"]);
});
