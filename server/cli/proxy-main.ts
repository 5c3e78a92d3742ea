import { parseProxyArguments, type FlagValues, type ProxyCommand } from "./proxy/proxy-arguments.ts";

/**
 * A startup error of the gateway or the gRPC proxy. The command prints it as one line and exits with code 1. As in
 * etcd, some of these errors go to standard output.
 */
export class ProxyStartupError extends Error {
  override readonly name = "ProxyStartupError";
  readonly stream: "stdout" | "stderr";

  constructor(message: string, stream: "stdout" | "stderr" = "stderr") {
    super(message);
    this.stream = stream;
  }
}

/** Parses the command line and runs the command. It reports errors with etcd's messages and exit codes. */
export async function proxyMain(
  command: ProxyCommand,
  args: readonly string[],
  run: (flags: FlagValues) => Promise<void>,
): Promise<void> {
  const parsed = parseProxyArguments(command, args);
  switch (parsed.kind) {
    case "help":
      process.stdout.write(parsed.text);
      return;
    case "refused":
      process.stderr.write(`Error: ${parsed.message}\n${parsed.usage}\n${parsed.message}`);
      process.exitCode = 1;
      return;
    case "run":
      try {
        await run(parsed.flags);
      } catch (error) {
        if (!(error instanceof ProxyStartupError)) throw error;
        process[error.stream].write(`${error.message}\n`);
        // Exit explicitly, because a port that is already open would keep the process alive.
        process.exit(1);
      }
  }
}
