import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { etcdutl37 } from "#/tools/programs/etcd-binaries.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import type { ServerBinary } from "#/test/support/members/server-binary.ts";

/** The main module of each of Kvorum's tools. */
const SOURCES = {
  etcdutl: "server/cli/etcdutl-main.ts",
  "kubectl-kvorum": "operator/plugin/main.ts",
  "kvorum-operator": "operator/cli/main.ts",
} as const;

/** Returns the command that runs the etcdutl matching this server. */
export function etcdutl(server: ServerBinary): readonly string[] {
  return server.isKvorum ? kvorumTool(server, "etcdutl") : [etcdutl37()];
}

/** Returns the command that runs a tool of the same build as this Kvorum server. */
export function kvorumTool({ command: [program] }: ServerBinary, name: keyof typeof SOURCES): readonly string[] {
  if (program === process.execPath) return [program, join(repositoryRoot, SOURCES[name])];
  const path = join(dirname(program), name);
  if (!existsSync(path)) throw new Error(`the benchmark needs ${path}`);
  return [path];
}
