import { CommandError, ExitCode } from "../command-error.ts";

interface Unsupported {
  readonly name: string;
  /** The commands whose result etcdctl would change; undefined means all. */
  readonly commands?: readonly string[];
  /** The values that change nothing. */
  readonly harmless?: RegExp;
}

const PRINTING = ["put", "get", "del", "watch"];

/** etcdctl's variables that choose the cluster, the user, the keys or the output, and that this client does not implement. */
const UNSUPPORTED: readonly Unsupported[] = [
  { name: "ETCDCTL_DISCOVERY_SRV" },
  { name: "ETCDCTL_AUTH_JWT_TOKEN" },
  { name: "ETCDCTL_WRITE_OUT", commands: PRINTING, harmless: /^simple$/ },
  { name: "ETCDCTL_HEX", commands: ["get", "watch"], harmless: /^(false|f|0)$/i },
  { name: "ETCDCTL_WATCH_KEY", commands: ["watch"] },
  { name: "ETCDCTL_WATCH_RANGE_END", commands: ["watch"] },
];

/** Throws if a variable would make etcdctl do something else than this command is about to do. */
export function refuseUnsupportedVariables(command: string): void {
  for (const { name, commands, harmless } of UNSUPPORTED) {
    const value = process.env[name];
    if (!value || commands?.includes(command) === false || harmless?.test(value) === true) continue;
    throw new CommandError(
      `kvorum ${command} does not support ${name}: unset it, or use etcdctl`,
      ExitCode.badArguments,
    );
  }
}
