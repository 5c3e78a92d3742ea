import { Option, type Command } from "commander";
import { CommandError, ExitCode } from "../command-error.ts";

/** The connection settings, from etcdctl's flags and ETCDCTL_* variables. */
export interface ConnectionFlags {
  readonly endpoints?: string;
  readonly commandTimeout?: string;
  readonly cacert?: string;
  readonly cert?: string;
  readonly key?: string;
  readonly insecureSkipTlsVerify?: string;
  readonly insecureTransport?: string;
  readonly user?: string;
  readonly password?: string;
}

export const DEFAULT_ENDPOINT = "127.0.0.1:2379";

const FLAGS = [
  [
    "--endpoints <urls>",
    `the members' client URLs, separated by commas or in several flags (default: "${DEFAULT_ENDPOINT}")`,
  ],
  ["--command-timeout <duration>", "how long a request may take (default: 5s)"],
  ["--cacert <file>", "verify the servers' certificates with this CA bundle"],
  ["--cert <file>", "the client certificate"],
  ["--key <file>", "the client certificate's private key"],
  ["--insecure-skip-tls-verify [=true]", "accept any server certificate"],
  ["--insecure-transport [=false]", "false: use TLS for endpoints without a scheme, even with no other TLS flag"],
  ["--user <name[:password]>", "log in as this user; prompts for a missing password"],
  ["--password <password>", "the password of --user"],
] as const;

const BOOLEAN_FLAG_PATTERN = /^--(insecure-skip-tls-verify|insecure-transport|prefix|cluster)$/;

/** Adds the flags to the root command, so that they can appear before or after a subcommand, as in etcdctl. */
export function addConnectionFlags(program: Command): void {
  for (const [flags, description] of FLAGS) {
    const option = new Option(flags, `${description} (env: ${etcdctlVariableName(flags)})`);
    if (option.name() === "endpoints")
      option.argParser((list: string, earlier: string | undefined) => [earlier, list].filter(Boolean).join(","));
    program.addOption(option.helpGroup("Options of put, get, del, watch, status and top:"));
  }
}

/**
 * Returns the parsed flags. A flag that is not set takes the value of its environment variable. Empty variables are
 * ignored.
 */
export function connectionFlags(program: Command): ConnectionFlags {
  const variables = FLAGS.flatMap(([flags]) => {
    const value = process.env[etcdctlVariableName(flags)];
    return value ? [[new Option(flags).attributeName(), value] as const] : [];
  });
  return { ...Object.fromEntries(variables), ...program.opts<ConnectionFlags>() };
}

/**
 * Appends `=true` to each boolean flag that has no value. In Go a boolean flag never consumes the next argument, but
 * commander's options with an optional value do.
 */
export function addBooleanFlagValues(args: readonly string[]): readonly string[] {
  const result = [...args];
  for (let index = 0; index < args.length && args[index] !== "--"; index++) {
    const arg = args[index] ?? "";
    if (BOOLEAN_FLAG_PATTERN.test(arg)) result[index] = `${arg}=true`;
    else if (FLAGS.some(([flags]) => flags.startsWith(`${arg} <`))) index++;
  }
  return result;
}

/** Parses the value of a boolean flag. Throws if it is invalid. */
export function parseBooleanFlag(flag: string, text: string): boolean {
  if (/^(true|false|[tf10])$/i.test(text)) return /^[t1]/i.test(text);
  throw new CommandError(`--${flag} takes true or false, not "${text}"`, ExitCode.badArguments);
}

function etcdctlVariableName(flags: string): string {
  return `ETCDCTL_${new Option(flags).name().toUpperCase().replaceAll("-", "_")}`;
}
