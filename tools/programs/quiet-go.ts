import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { Narrator } from "../demo/narrator.ts";

/** The lines with which Go reports each module that it fetches or selects. */
const MODULE_REPORT = /^go: (?:downloading|added|upgraded|downgraded|removed|found|finding module for package) /;

/**
 * `node tools/programs/quiet-go.ts ARGS`: runs `go ARGS`, and shows the elapsed time in place of Go's list of modules.
 * All other output and the exit code pass through. It is a separate program, because its callers block until it exits.
 */
const args = process.argv.slice(2);
const narrator = new Narrator(process.stderr);
const go = spawn("go", args, { stdio: ["ignore", "inherit", "pipe"] });
process.once("SIGTERM", () => go.kill());
createInterface({ input: go.stderr }).on("line", (line) => {
  if (!MODULE_REPORT.test(line)) narrator.line(line);
});
const [code] = (await narrator.whileWaiting(`go ${args[0] ?? ""}`, once(go, "close"))) as [number | null];
process.exitCode = code ?? 1;
