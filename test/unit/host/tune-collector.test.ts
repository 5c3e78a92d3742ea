import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { NODE_FLAGS } from "../../../tools/launcher.ts";

function printed(flags: readonly string[], program: string): string {
  return execFileSync(process.execPath, [...flags, "--eval", program], { encoding: "utf8" }).trim();
}

test("what Node is started with leaves its compiled modules usable", () => {
  const tag = 'console.log(require("node:v8").cachedDataVersionTag())';
  expect(printed(NODE_FLAGS, tag)).toBe(printed([], tag));
});

test("young garbage can be collected afterwards, in threads too", () => {
  const program = `
    require("./server/host/tune-collector.ts").tuneCollector();
    const collect = 'gc({ type: "minor" }); console.log("collected")';
    eval(collect);
    new (require("node:worker_threads").Worker)(collect, { eval: true });`;
  expect(printed(NODE_FLAGS, program)).toBe("collected\ncollected");
});
