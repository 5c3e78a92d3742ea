import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { repositoryFiles } from "#/test/support/docs/manual.ts";

const PAGE = "docs/internals/node-and-v8.md";
/** A property whose name begins with an underscore, and that is read, destructured or set. */
const PRIVATE_PROPERTY = /(?:[\w)]\.|\{ )_(?!tcp)[a-z]\w*/;

test("the page on Node lists every file that uses a private property of Node or of a library", () => {
  const page = readFileSync(PAGE, "utf8");
  const users = repositoryFiles("server/*.ts", "operator/*.ts").filter((path) =>
    PRIVATE_PROPERTY.test(readFileSync(path, "utf8")),
  );
  expect(users.length).toBeGreaterThan(10);
  expect(
    users.filter((path) => !page.includes(`\`${path}\``)),
    `add these files to the private APIs in ${PAGE}`,
  ).toEqual([]);
});
