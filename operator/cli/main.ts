import { standardTextLog } from "../../server/cli/io/standard-log.ts";
import { operatorMain } from "./operator-command.ts";

process.exitCode = await operatorMain(process.argv.slice(2), {
  out: standardTextLog("stdout"),
  err: standardTextLog("stderr"),
});
