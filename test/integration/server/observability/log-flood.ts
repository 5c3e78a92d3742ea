import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { createMemberLogger } from "#/server/cli/io/member-logger.ts";
import { handleFailures } from "#/server/process/lifecycle/fatal.ts";
import { onShutdownSignal } from "#/server/process/lifecycle/signals.ts";

/** A program that logs numbered lines as a member does, writes its PID to a file, and then crashes or waits for SIGTERM. */
const [output = "", count, pidFile = "", ending] = process.argv.slice(2);
const logger = createMemberLogger({
  logLevel: "info",
  logFormat: "json",
  logOutputs: [output],
  logRotation: undefined,
});
handleFailures(logger);
onShutdownSignal(() => Promise.resolve(logger.info("stopped")));
// Starting a process that shares the streams makes them blocking.
spawnSync("true", { stdio: "inherit" });
for (let number = 0; number < Number(count); number++) logger.info(String(number), { text: "é".repeat(500) });
setInterval(() => undefined, 1000);
setImmediate(() => {
  writeFileSync(pidFile, String(process.pid));
  if (ending === "crash") throw new Error("the last words");
});
