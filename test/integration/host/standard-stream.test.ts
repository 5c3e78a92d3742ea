import { spawnSync } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { RotatingLogFile } from "../../../server/host/disk/rotating-log-file.ts";
import { repositoryRoot } from "../../../tools/repository-root.ts";

const LOG_TWICE = `
  import { standardStream } from "${join(repositoryRoot, "server/observability/standard-stream.ts")}";
  const stream = standardStream("stderr");
  stream.write("first\\n");
  setTimeout(() => { stream.write("second\\n"); console.log("still there"); }, 10);
`;

test("a process keeps running when its standard error goes to a full disk", () => {
  const full = openSync("/dev/full", "a");
  const { stdout, status } = spawnSync(process.execPath, ["--no-warnings", "--input-type=module", "-e", LOG_TWICE], {
    stdio: ["ignore", "pipe", full],
  });
  closeSync(full);
  expect([stdout.toString(), status]).toEqual(["still there\n", 0]);
});

test("a log file on a full disk drops lines without throwing", () => {
  const file = new RotatingLogFile("/dev/full");
  for (const line of ["first\n", "second\n"]) expect(() => file.write(line)).not.toThrow();
  file.close();
});
