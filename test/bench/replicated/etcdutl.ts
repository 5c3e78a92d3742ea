import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { etcdRelease } from "../../../tools/downloads/released-file.ts";
import { NEWER_ETCD } from "../../../tools/programs/etcd-binaries.ts";
import { goBinary, type GoModule } from "../../../tools/programs/go-binaries.ts";
import { repositoryRoot } from "../../../tools/repository-root.ts";
import type { ServerBinary } from "../../support/members/server-binary.ts";

const NAME = "etcdutl-3.7";
const MODULE: GoModule = {
  name: NAME,
  require: [`go.etcd.io/etcd/etcdutl/v3@${NEWER_ETCD}`],
  releaseLayout: (_, architecture) => etcdRelease(NEWER_ETCD)("etcdutl", architecture),
  builds: [{ name: NAME, path: "go.etcd.io/etcd/etcdutl/v3" }],
};

/** Returns the command that runs the etcdutl matching this server. */
export function etcdutl({ isKvorum, command: [program] }: ServerBinary): readonly string[] {
  if (!isKvorum) return [goBinary([MODULE], NAME)];
  if (program === process.execPath) return [program, join(repositoryRoot, "server/cli/etcdutl-main.ts")];
  const path = join(dirname(program), "etcdutl");
  if (!existsSync(path)) throw new Error(`the restore needs ${path}`);
  return [path];
}
