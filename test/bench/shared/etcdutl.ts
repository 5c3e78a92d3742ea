import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { etcdutl37 } from "../../../tools/programs/etcd-binaries.ts";
import { repositoryRoot } from "../../../tools/repository-root.ts";
import type { ServerBinary } from "../../support/members/server-binary.ts";

/** Returns the command that runs the etcdutl matching this server. */
export function etcdutl({ isKvorum, command: [program] }: ServerBinary): readonly string[] {
  if (!isKvorum) return [etcdutl37()];
  if (program === process.execPath) return [program, join(repositoryRoot, "server/cli/etcdutl-main.ts")];
  const path = join(dirname(program), "etcdutl");
  if (!existsSync(path)) throw new Error(`the restore needs ${path}`);
  return [path];
}
