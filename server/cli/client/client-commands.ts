import type { Command } from "commander";
import type { ClientOptions } from "../../client/client.ts";
import { CommandError, ExitCode } from "../command-error.ts";
import { onlyArgument, subcommand } from "../command-line.ts";
import { clientOptions } from "./client-options.ts";
import { addConnectionFlags, type ConnectionFlags } from "./connection-flags.ts";
import type * as KeyRequests from "./key-requests.ts";

/** Loaded on use: `kvorum member` must not pay for grpc-js. */
const requests = (): Promise<typeof KeyRequests> => import("./key-requests.ts");

const RANGE_COMMANDS = [
  ["get", "print a key and its value"],
  ["del", "delete a key, and print how many keys were deleted"],
  ["watch", "print each change of a key until Ctrl-C"],
] as const;

/** Adds `put`, `get`, `del`, `watch` and `status`: a small client that prints what etcdctl prints. */
export function addClientCommands(program: Command): void {
  addConnectionFlags(program);
  const options = (): Promise<ClientOptions> => clientOptions(program.opts<ConnectionFlags>());
  clientCommand(program, "put")
    .description("write a key")
    .argument("<key>")
    .argument("[value]", "default: standard input. Put -- before a value that begins with a dash")
    .action(async (key: string, value: string | undefined, _flags: unknown, command: Command) => {
      if (command.args.length > 2)
        throw new CommandError("put takes a key and a value: quote a value that has spaces", ExitCode.badArguments);
      await (await requests()).put(await options(), key, value);
    });
  for (const [name, description] of RANGE_COMMANDS) {
    clientCommand(program, name)
      .description(description)
      .argument("<key>")
      .option("--prefix", "all keys that begin with KEY")
      .action(async (_key: string, { prefix = false }: { readonly prefix?: boolean }, command: Command) => {
        const key = onlyArgument(command.args, name);
        await (await requests())[name](await options(), { key, isPrefix: prefix });
      });
  }
  clientCommand(program, "status")
    .description("print the state of each endpoint")
    .allowExcessArguments(false)
    .action(async () => {
      await (await import("./endpoint-status.ts")).printStatus(await options());
    });
}

function clientCommand(program: Command, name: string): Command {
  const command = subcommand(program, name);
  return command.configureHelp({ ...command.configureHelp(), showGlobalOptions: true });
}
