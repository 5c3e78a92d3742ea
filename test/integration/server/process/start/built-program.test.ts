import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";
import { NODE_FLAGS, SERVER_FOLDER } from "#/tools/build/launcher.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";

test("V8 accepts the cached bytecode of every file that the built etcd loads for a member", () => {
  const script = `
    const folder = process.argv[1];
    const program = new (require(folder + "/compiled-program.js").CompiledProgram)(folder);
    process.on("exit", () => console.log(JSON.stringify(program.files)));
    program.require("./etcd.js");`;
  const args = [...NODE_FLAGS, "--eval", script, join(repositoryRoot, "dist", SERVER_FOLDER), "--version"];
  const lines = execFileSync(process.execPath, args, { encoding: "utf8" }).trim().split("\n");
  const files = JSON.parse(lines.at(-1) ?? "") as readonly { readonly isCompiled: boolean }[];
  expect(files.length).toBeGreaterThan(5);
  expect(files.filter(({ isCompiled }) => !isCompiled)).toEqual([]);
});
