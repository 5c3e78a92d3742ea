import { CommandError, ExitCode } from "../command-error.ts";

interface UnsupportedVariable {
  readonly name: string;
  /** The commands that the variable affects in etcdctl. Undefined means all commands. */
  readonly commands?: readonly string[];
  /** A pattern that matches the values that have no effect. */
  readonly harmlessValues?: RegExp;
  /** Whether the variable affects only the output format. Users often export such variables for etcdctl. */
  readonly affectsOnlyOutput?: boolean;
}

const KEY_COMMANDS = ["put", "get", "del", "watch"];

/**
 * The environment variables of etcdctl that this client does not implement. They select the cluster, the user, the keys
 * or the output format.
 */
const UNSUPPORTED_VARIABLES: readonly UnsupportedVariable[] = [
  { name: "ETCDCTL_DISCOVERY_SRV" },
  { name: "ETCDCTL_AUTH_JWT_TOKEN" },
  { name: "ETCDCTL_WRITE_OUT", commands: KEY_COMMANDS, harmlessValues: /^simple$/, affectsOnlyOutput: true },
  { name: "ETCDCTL_HEX", commands: ["get", "watch"], harmlessValues: /^(false|f|0)$/i, affectsOnlyOutput: true },
  { name: "ETCDCTL_WATCH_KEY", commands: ["watch"] },
  { name: "ETCDCTL_WATCH_RANGE_END", commands: ["watch"] },
];

/**
 * Checks the environment for etcdctl variables that this client does not implement. Throws if a variable would make
 * etcdctl use a different cluster, user or key. Prints a warning if a variable would change only the output format.
 */
export function checkUnsupportedVariables(command: string): void {
  const activeVariables = UNSUPPORTED_VARIABLES.filter(({ name, commands, harmlessValues }) => {
    const value = process.env[name];
    return value && commands?.includes(command) !== false && harmlessValues?.test(value) !== true;
  });
  const rejectedVariable = activeVariables.find(({ affectsOnlyOutput }) => !affectsOnlyOutput);
  if (rejectedVariable)
    throw new CommandError(
      `kvorum ${command} does not support ${rejectedVariable.name}: unset it, or use etcdctl`,
      ExitCode.badArguments,
    );
  for (const { name } of activeVariables) process.stderr.write(`Warning: kvorum ${command} ignores ${name}\n`);
}
