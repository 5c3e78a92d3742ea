import { Option, type Command } from "commander";

/** How to reach a cluster, as etcdctl's flags and ETCDCTL_* variables say it. */
export interface ConnectionFlags {
  readonly endpoints: string;
  readonly cacert?: string;
  readonly cert?: string;
  readonly key?: string;
  readonly insecureSkipTlsVerify?: string;
  readonly insecureTransport?: string;
  readonly user?: string;
  readonly password?: string;
}

const FLAGS = [
  ["--endpoints <urls>", "the members' client URLs, separated by commas", "127.0.0.1:2379"],
  ["--cacert <file>", "verify the servers' certificates with this CA bundle"],
  ["--cert <file>", "the client certificate"],
  ["--key <file>", "the client certificate's private key"],
  ["--insecure-skip-tls-verify [=true]", "accept any server certificate"],
  ["--insecure-transport [=false]", "false: use TLS for endpoints without a scheme, even with no other TLS flag"],
  ["--user <name[:password]>", "log in as this user; prompts for a missing password"],
  ["--password <password>", "the password of --user"],
] as const;

/** Adds the flags to the top command, so that they can stand before or after a subcommand, as etcdctl's can. */
export function addConnectionFlags(program: Command): void {
  for (const [flags, description, preset] of FLAGS) {
    const option = new Option(flags, description).helpGroup("Options of put, get, del, watch and status:");
    program.addOption(option.default(preset).env(`ETCDCTL_${option.name().toUpperCase().replaceAll("-", "_")}`));
  }
}

/** Gives each bare switch its value. Go's switches never take the next argument, but commander's optional values do. */
export function withSwitchValues(args: readonly string[]): readonly string[] {
  const end = args.includes("--") ? args.indexOf("--") : args.length;
  return args.map((arg, at) =>
    at < end && /^--insecure-(skip-tls-verify|transport)$/.test(arg) ? `${arg}=true` : arg,
  );
}
