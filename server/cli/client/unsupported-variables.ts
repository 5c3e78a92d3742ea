import { CommandError, ExitCode } from "../command-error.ts";

interface UnsupportedVariable {
  readonly name: string;
  /** The commands that the variable affects in etcdctl. Undefined means all commands. */
  readonly commands?: readonly string[];
  /** The values that have no effect. */
  readonly harmlessValues?: RegExp;
  /** Whether the variable affects only the output format. Users often export such variables for etcdctl. */
  readonly affectsOnlyOutput?: boolean;
}

const KEY_COMMANDS = ["put", "get", "del", "watch"];

/** etcdctl's variables that choose the cluster, the user, the keys or the output, and that this client does not implement. */
const UNSUPPORTED_VARIABLES: readonly UnsupportedVariable[] = [
  { name: "ETCDCTL_DISCOVERY_SRV" },
  { name: "ETCDCTL_AUTH_JWT_TOKEN" },
  { name: "ETCDCTL_WRITE_OUT", commands: KEY_COMMANDS, harmlessValues: /^simple$/, affectsOnlyOutput: true },
  { name: "ETCDCTL_HEX", commands: ["get", "watch"], harmlessValues: /^(false|f|0)$/i, affectsOnlyOutput: true },
  { name: "ETCDCTL_WATCH_KEY", commands: ["watch"] },
  { name: "ETCDCTL_WATCH_RANGE_END", commands: ["watch"] },
];

/**
 * Throws if a variable would make etcdctl use another cluster, user or key. Warns about one that would change its
 * output.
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
