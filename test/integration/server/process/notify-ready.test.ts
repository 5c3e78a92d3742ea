import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { notifyReady } from "#/server/process/lifecycle/notify-ready.ts";
import type { Logger } from "#/server/lib/ports/logger.ts";
import { serviceManager } from "#/test/support/processes/service-manager.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

function collectingLogger() {
  const lines: string[] = [];
  const log = (message: string): void => void lines.push(message);
  const logger: Logger = { debug: log, info: log, warn: log, error: log };
  return { lines, logger };
}

test.each([
  ["in the file system", () => join(tempFolder(), "notify")],
  ["with an abstract name", () => `@kvorum-test-${String(process.pid)}`],
])("notifies a service manager that listens %s", async (_where, makeAddress) => {
  const address = makeAddress();
  const receivedMessage = await serviceManager(address);
  vi.stubEnv("NOTIFY_SOCKET", address);
  onTestFinished(() => void vi.unstubAllEnvs());
  const { lines, logger } = collectingLogger();
  notifyReady(logger);
  expect(await receivedMessage()).toBe("READY=1");
  expect(lines).toEqual(["successfully notified init daemon"]);
});

test("logs one line if the service manager cannot be notified", () => {
  vi.stubEnv("NOTIFY_SOCKET", "/nowhere/notify");
  onTestFinished(() => void vi.unstubAllEnvs());
  const { lines, logger } = collectingLogger();
  notifyReady(logger);
  expect(lines).toEqual([expect.stringMatching(/^failed to notify systemd for readiness/)]);
});
