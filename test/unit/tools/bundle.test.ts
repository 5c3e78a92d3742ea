import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { bundledPackages } from "#/tools/build/bundled-packages.ts";
import { thirdPartyLicenses } from "#/tools/build/third-party-licenses.ts";
import { unbundledImports } from "#/tools/build/unbundled-imports.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

/** Writes a package below another one, and returns the path of its module. */
function writePackage(manifest: object, files: Record<string, string> = {}): string {
  const folder = join(tempFolder(), "node_modules/outer/node_modules/@scope/inner");
  mkdirSync(folder, { recursive: true });
  const packageJson = JSON.stringify({ name: "@scope/inner", version: "1.0.0", ...manifest });
  for (const [name, text] of Object.entries({ "package.json": packageJson, "index.js": "", ...files }))
    writeFileSync(join(folder, name), text);
  return join(folder, "index.js");
}

const licensesOf = (module: string) => thirdPartyLicenses(bundledPackages([module]));

test("each version of a package is listed once, and Kvorum's own modules are not", () => {
  const modules = [writePackage({ version: "2.0.0" }), writePackage({}), writePackage({}), "/a/main.js", "\0http.cjs"];
  expect(bundledPackages(modules).map(({ id }) => id)).toEqual(["@scope/inner@1.0.0", "@scope/inner@2.0.0"]);
});

test("a package's own license and notice are copied", () => {
  const text = licensesOf(writePackage({ license: "MIT" }, { "LICENSE.md": "its terms", NOTICE: "its notice" }));
  expect(text).toMatch(/@scope\/inner@1\.0\.0\nLicense: MIT\n=+\n\nits notice\n\nits terms\n$/);
});

test("a package without a license file gets its author, its copyright headers and the standard texts", () => {
  const manifest = { license: "(Apache-2.0 AND MIT)", author: { name: "Ada" } };
  const text = licensesOf(writePackage(manifest, { "index.js": "// Copyright Ada\n// and others\nrun();\n" }));
  expect(text).toContain("Author: Ada\n\n// Copyright Ada\n// and others\n\nApache License");
  expect(text).toContain("Permission is hereby granted");
});

test.each([
  [undefined, "@scope/inner@1.0.0 has no license"],
  ["UNLICENSED", "@scope/inner@1.0.0 has no license"],
  ["Zlib", "add the license's text as tools/build/licenses/Zlib.txt"],
])("a package with the license %s and no license file fails the build", (license, message) => {
  expect(() => licensesOf(writePackage({ license }))).toThrow(message);
});

test.each([
  ['const grpc = __require("@grpc/grpc-js");', ["@grpc/grpc-js"]],
  ['const { status } = __require$1()("@grpc/grpc-js");', ["@grpc/grpc-js"]],
  ['await import("tar-stream");', ["tar-stream"]],
  ['import { parse } from "yaml";\nimport "reflect-metadata";', ["yaml", "reflect-metadata"]],
  ['(0, node_module.createRequire)(require("url").pathToFileURL(__filename).href)("yaml");', ["yaml"]],
  ['require("./chunk.js"); require("node:fs"); require("path"); require("leveldown/binding.js");', []],
])("the code %s loads %j from node_modules", (code, names) => {
  expect(unbundledImports(code)).toEqual(names);
});
