import { once } from "node:events";
import { existsSync } from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { resolve } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { expectDevToWork } from "#/test/support/members/installed-kvorum.ts";
import { kvorumTool } from "#/test/support/members/kvorum-tool.ts";

test("kvorum dev starts three members, the commands that it prints work, and Ctrl-C removes the data", async () => {
  const { child, exited, folder } = await expectDevToWork([process.execPath, resolve("server/cli/kvorum-main.ts")]);
  expect(existsSync(folder)).toBe(true);
  child.kill("SIGINT");
  expect(await exited).toEqual([0, null]);
  expect(existsSync(folder)).toBe(false);
});

test("kvorum dev refuses a port that another server uses", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const port = String((server.address() as AddressInfo).port);
  const { status, stderr } = kvorumTool("kvorum", "dev", `--port=${port}`);
  expect([status, stderr]).toEqual([
    1,
    `Error: cannot listen on port ${port}: another program uses it. Choose other ports with --port.\n`,
  ]);
});
