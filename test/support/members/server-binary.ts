import { existsSync } from "node:fs";
import { join } from "node:path";
import { etcd37, releasedEtcdBinaries } from "#/tools/programs/etcd-binaries.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";

/** A server that a harness can start. The same tests run against Kvorum and against real etcd. */
export interface ServerBinary {
  readonly name: string;
  readonly command: readonly [program: string, ...args: string[]];
  /** Whether the server is Kvorum, which supports features that etcd lacks (joint changes, Replace). */
  readonly isKvorum: boolean;
}

/** The values that `--server` accepts, for help texts. */
export const SERVER_HELP =
  "kvorum (dist/bin/etcd, the default), source (Kvorum unbuilt, as 3.6), etcd (real 3.6), source-3.7, etcd-3.7, or a path";

/** Returns the server with the given command-line name. */
export function serverBinary(name: string): ServerBinary {
  switch (name) {
    case "kvorum": {
      const built = join(repositoryRoot, "dist/bin/etcd");
      if (!existsSync(built)) throw new Error('dist/bin/etcd is missing: type "npm run build" first');
      return { name: "kvorum", command: [built], isKvorum: true };
    }
    case "source":
      return asEtcd36(serverBinary("source-3.7"));
    case "source-3.7": {
      const main = join(repositoryRoot, "server/cli/etcd-main.ts");
      return { name: "kvorum", command: [process.execPath, "--no-warnings", main], isKvorum: true };
    }
    case "etcd":
      return { name: "etcd", command: [join(releasedEtcdBinaries(), "etcd")], isKvorum: false };
    case "etcd-3.7":
      return { name: "etcd", command: [etcd37("etcd")], isKvorum: false };
    default:
      return { name, command: [name], isKvorum: true };
  }
}

/** Returns the same Kvorum server in etcd 3.6 compatibility mode. */
export function asEtcd36(server: ServerBinary): ServerBinary {
  return { ...server, command: [...server.command, "--compatibility=3.6"] };
}
