import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { startEtcd, startKvorum } from "#/test/support/members/start-members.ts";
import { runBadCalls, type BadCallResult } from "./run-bad-calls.ts";
import { BAD_CALLS } from "./bad-calls.ts";

/** Recorded from real etcd 3.6.16. Run with RECORD=1 to regenerate it. */
const GOLDEN = join(import.meta.dirname, "../../../../support/golden/bad-input/answers.json");

function readGolden(): readonly BadCallResult[] {
  return JSON.parse(readFileSync(GOLDEN, "utf8")) as readonly BadCallResult[];
}

test("real etcd responds to bad calls as recorded", async () => {
  const { clientUrl } = await startEtcd(tempFolder());
  const results = await runBadCalls(clientUrl);
  if (process.env["RECORD"] === "1") {
    writeFileSync(GOLDEN, `[\n${results.map((result) => JSON.stringify(result)).join(",\n")}\n]\n`);
  }
  expect(results).toEqual(readGolden());
});

test("Kvorum responds to every bad call with etcd's code and message", async () => {
  const { clientUrl } = await startKvorum(tempFolder());
  const results = await runBadCalls(clientUrl);
  const expected = readGolden();
  console.log(`${String(BAD_CALLS.length)} bad calls`);
  expect(BAD_CALLS.length).toBeGreaterThanOrEqual(150);
  expect(results).toHaveLength(expected.length);
  expect(results.filter((result, index) => JSON.stringify(result) !== JSON.stringify(expected[index]))).toEqual(
    expected.filter((result, index) => JSON.stringify(result) !== JSON.stringify(results[index])),
  );
});
