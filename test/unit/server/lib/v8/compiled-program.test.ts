import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

/** Creates a folder with two modules that require each other. */
function programFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "kvorum-program-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const sums = Array.from({ length: 200 }, (_, i) => `n * ${String(i)}`).join(" + ");
  const main = `exports.name = "main";\nexports.other = require("./other.js");\nexports.sum = (n) => ${sums};`;
  writeFileSync(join(folder, "main.js"), main);
  const other = `exports.of = require("./main.js").name + require("node:path").sep;\nexports.stack = new Error().stack;`;
  writeFileSync(join(folder, "other.js"), other);
  return folder;
}

/**
 * Evaluates the script and returns its result. Uses a separate process, because V8 caches the code that it has
 * compiled.
 */
function evaluate(folder: string, script: string, flags: readonly string[] = []): string {
  const start = `
    const program = new (require("./server/lib/v8/compiled-program.ts").CompiledProgram)(${JSON.stringify(folder)});
    const main = program.require("./main.js");
    const compiled = program.files.map(({ isCompiled }) => isCompiled).join();`;
  return execFileSync(process.execPath, [...flags, "--print", start + script], { encoding: "utf8" }).trim();
}

test("runs each file once and reports its own line numbers in stack traces", () => {
  const folder = programFolder();
  expect(evaluate(folder, "main.other.of")).toBe("main/");
  expect(evaluate(folder, "main.other.stack")).toContain(`${join(folder, "other.js")}:2:`);
});

test("the saved bytecode includes the functions that have run, and the next start uses it", () => {
  const folder = programFolder();
  const savedBytes = (): number => statSync(join(folder, "main.js.compiled")).size;
  expect(evaluate(folder, "program.save(); compiled")).toBe("false,false");
  const bytesBefore = savedBytes();
  expect(evaluate(folder, "main.sum(1); program.save(); compiled")).toBe("true,true");
  expect(savedBytes()).toBeGreaterThan(bytesBefore + 1000);
});

test("ignores bytecode that was saved under different V8 flags", () => {
  const folder = programFolder();
  evaluate(folder, "program.save()");
  expect(evaluate(folder, "compiled + main.sum(1)", ["--expose-gc"])).toBe("false,false19900");
});

test("ignores the bytecode of a changed file, and damaged bytecode", () => {
  const folder = programFolder();
  evaluate(folder, "program.save()");
  const [main, other] = [join(folder, "main.js"), join(folder, "other.js.compiled")];
  writeFileSync(main, readFileSync(main, "utf8").replace('"main"', '"MAIN"'));
  writeFileSync(other, readFileSync(other).fill(0, 100, 200));
  expect(evaluate(folder, "compiled + main.other.of")).toBe("false,falseMAIN/");
});
