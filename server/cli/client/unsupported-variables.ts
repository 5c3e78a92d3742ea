import { CommandError, ExitCode } from "../command-error.ts";

interface UnsupportedVariable {
  readonly name: string;
  /** The commands that the variable affects in etcdctl. Undefined means all commands. */
  readonly commands?: readonly string[];
  /** The values that have no effect. */
  readonly harmless?: RegExp;
  /** Whether the variable affects only the output format. Users often export such variables for etcdctl. */
  readonly isFormat?: boolean;
}

const KEY_COMMANDS = ["put", "get", "del", "watch"];

/** etcdctl's variables that choose the cluster, the user, the keys or the output, and that this client does not implement. */
const UNSUPPORTED_VARIABLES: readonly UnsupportedVariable[] = [
  { name: "ETCDCTL_DISCOVERY_SRV" },
  { name: "ETCDCTL_AUTH_JWT_TOKEN" },
  { name: "ETCDCTL_WRITE_OUT", commands: KEY_COMMANDS, harmless: /^simple$/, isFormat: true },
  { name: "ETCDCTL_HEX", commands: ["get", "watch"], harmless: /^(false|f|0)$/i, isFormat: true },
  { name: "ETCDCTL_WATCH_KEY", commands: ["watch"] },
  { name: "ETCDCTL_WATCH_RANGE_END", commands: ["watch"] },
];

/**
 * Throws if a variable would make etcdctl use another cluster, user or key. Warns about one that would change its
 * output.
 */
export function checkUnsupportedVariables(command: string): void {
  const found = UNSUPPORTED_VARIABLES.filter(({ name, commands, harmless }) => {
    const value = process.env[name];
    return value && commands?.includes(command) !== false && harmless?.test(value) !== true;
  });
  const refused = found.find(({ isFormat }) => !isFormat);
  if (refused)
    throw new CommandError(
      `kvorum ${command} does not support ${refused.name}: unset it, or use etcdctl`,
      ExitCode.badArguments,
    );
  for (const { name } of found) process.stderr.write(`Warning: kvorum ${command} ignores ${name}\n`);
}
