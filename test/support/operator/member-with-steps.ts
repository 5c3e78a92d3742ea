import { addMemberCommand } from "#/server/cli/member.ts";
import { runTool, toolCommand } from "#/server/cli/command-line.ts";

/** A variant of `kvorum member` that kills itself with SIGKILL at the startup step named in $KILL_AT. */
const program = toolCommand("kvorum");
addMemberCommand(program, (step) => {
  if (step === process.env["KILL_AT"]) process.kill(process.pid, "SIGKILL");
});
await runTool(program, process.argv.slice(2));
