import type { Command } from "commander";
import { CommandError, ExitCode } from "../command-error.ts";
import { subcommand } from "../command-line.ts";

const MEMBERS_MAX = 9;
/** The highest allowed value of --port. It keeps the ports of all members below 65536. */
const FIRST_PORT_MAX = 65_400;

/** Adds `kvorum dev`: a throwaway cluster on the loopback interface. */
export function addDevCommand(program: Command): void {
  subcommand(program, "dev")
    .description("run a throwaway cluster on this machine until Ctrl-C")
    .allowExcessArguments(false)
    .option("--members <count>", "the number of members", "3")
    .option(
      "--port <port>",
      "clients connect to PORT, PORT+10, PORT+20 and so on; peers use the port above each",
      "2379",
    )
    .option("--check", "write and read a key through each member, then stop")
    .action(async (flags: { readonly members: string; readonly port: string; readonly check?: boolean }) => {
      const { runDevCluster } = await import("./dev-cluster.ts");
      await runDevCluster({
        memberCount: parseIntegerInRange(1, MEMBERS_MAX, "members", flags.members),
        firstPort: parseIntegerInRange(1, FIRST_PORT_MAX, "port", flags.port),
        isSmokeTest: flags.check === true,
      });
    });
}

function parseIntegerInRange(min: number, max: number, flag: string, text: string): number {
  if (/^\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text);
  throw new CommandError(
    `--${flag} takes a number from ${String(min)} to ${String(max)}, not "${text}"`,
    ExitCode.badArguments,
  );
}
