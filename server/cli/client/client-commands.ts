import { Option, type Command } from "commander";
import { CommandError, ExitCode } from "../command-error.ts";
import { requireSingleArgument, requireUtf8, subcommand } from "../command-line.ts";
import { argumentBytes } from "../io/raw-arguments.ts";
import { DEFAULT_ROWS } from "../top/activity-summary.ts";
import { clientOptions, type CommandOptions } from "./client-options.ts";
import { addConnectionFlags, connectionFlags, parseBooleanFlag } from "./connection-flags.ts";
import type * as KeyRequests from "./key-requests.ts";
import { checkUnsupportedVariables } from "./unsupported-variables.ts";

/** The names of the `kvorum` subcommands that act as an etcd client. */
export const CLIENT_COMMANDS: readonly string[] = ["put", "get", "del", "watch", "status", "top"];

/** Loads the module on first use, so that `kvorum member` does not load grpc-js. */
const loadKeyRequests = (): Promise<typeof KeyRequests> => import("./key-requests.ts");

const RANGE_COMMANDS = [
  ["get", "print a key and its value"],
  ["del", "delete a key, and print how many keys were deleted"],
  ["watch", "print each change of a key until Ctrl-C"],
] as const;

/**
 * Adds `put`, `get`, `del`, `watch`, `status` and `top`. These commands form a small client whose output follows etcdctl's.
 */
export function addClientCommands(program: Command): void {
  addConnectionFlags(program);
  const resolveOptions = (command: string): Promise<CommandOptions> => {
    requireUtf8(Object.values(program.opts<Record<string, string>>()), "ETCDCTL_");
    checkUnsupportedVariables(command);
    return clientOptions(connectionFlags(program));
  };
  clientCommand(program, "put")
    .description("write a key")
    .argument("<key>")
    .argument("[value]", "default: standard input. Put -- before a value that begins with a dash")
    .action(async (key: string, value: string | undefined, _flags: unknown, command: Command) => {
      if (command.args.length > 2)
        throw new CommandError("put takes a key and a value: quote a value that has spaces", ExitCode.badArguments);
      await (
        await loadKeyRequests()
      ).put(await resolveOptions("put"), requireBytes(key), value === undefined ? undefined : requireBytes(value));
    });
  for (const [name, description] of RANGE_COMMANDS) {
    clientCommand(program, name)
      .description(description)
      .argument("<key>")
      .option("--prefix [=true]", "all keys that begin with KEY")
      .action(async (_key: string, { prefix = "false" }: { readonly prefix?: string }, command: Command) => {
        const keys = {
          key: requireBytes(requireSingleArgument(command.args, name)),
          isPrefix: parseBooleanFlag("prefix", prefix),
        };
        await (await loadKeyRequests())[name](await resolveOptions(name), keys);
      });
  }
  clientCommand(program, "status")
    .description("print the state of each endpoint")
    .allowExcessArguments(false)
    .action(async () => {
      await (await import("./endpoint-status.ts")).printStatus(await resolveOptions("status"));
    });
  clientCommand(program, "top")
    .description("show why calls were slow in the last minute, and which clients and keys caused the load")
    .option("--cluster [=true]", "ask all members, and not only the endpoints")
    .option("--limit <n>", "how many rows each table has", String(DEFAULT_ROWS))
    .addOption(new Option("-o, --output <format>", "print the result as data").choices(["json"]))
    .allowExcessArguments(false)
    .action(async ({ cluster = "false", limit, output }: TopFlags) => {
      if (!/^[1-9]\d*$/.test(limit))
        throw new CommandError(`--limit takes a positive number, not "${limit}"`, ExitCode.badArguments);
      const query = { isCluster: parseBooleanFlag("cluster", cluster), rows: Number(limit), isJson: output === "json" };
      await (await import("./endpoint-top.ts")).printTop(await resolveOptions("top"), query);
    });
}

interface TopFlags {
  readonly cluster?: string;
  readonly limit: string;
  readonly output?: "json";
}

function requireBytes(arg: string): Uint8Array {
  const bytes = argumentBytes(arg);
  if (bytes) return bytes;
  throw new CommandError(
    `the bytes of ${JSON.stringify(arg.toWellFormed())} are lost, because they may not be UTF-8: ` +
      "run kvorum on Linux and not through npm or npx, or use etcdctl",
    ExitCode.badArguments,
  );
}

function clientCommand(program: Command, name: string): Command {
  const command = subcommand(program, name);
  return command.configureHelp({ ...command.configureHelp(), showGlobalOptions: true });
}
