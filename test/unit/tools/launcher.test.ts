import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { directLauncher, LAUNCHER_ENVIRONMENT, NODE_FLAGS } from "../../../tools/launcher.ts";

/** What Linux reads of the first line of a script. */
const LONGEST_FIRST_LINE = 255;

test("the image sets what the shell scripts set", () => {
  const [, environment = ""] = /^ENV PATH=\S+ (.*)$/m.exec(readFileSync("Dockerfile", "utf8")) ?? [];
  expect(Object.fromEntries(environment.split(" ").map((pair) => pair.split("=")))).toEqual(LAUNCHER_ENVIRONMENT);
});

test("the kernel starts Node with all flags", () => {
  const [first = ""] = directLauncher("lib/etcd.js").split("\n");
  expect(first).toBe(`#!/usr/bin/env -S node ${NODE_FLAGS.join(" ")}`);
  expect(first.length).toBeLessThanOrEqual(LONGEST_FIRST_LINE);
});
