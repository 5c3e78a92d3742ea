import { join } from "node:path";
import { etcdWithV2 } from "#/tools/programs/etcd-binaries.ts";
import { asEtcd36, serverBinary, type ServerBinary } from "#/test/support/members/server-binary.ts";
import { ensureReleaseBuilt, releaseFolder } from "#/test/integration/promises/built-release.ts";
import { LAST_RELEASE } from "#/test/integration/promises/releases.ts";

/** The server under test in the matching compatibility mode, and the server with which it shares a cluster. */
export interface Pairing {
  readonly current: ServerBinary;
  readonly other: ServerBinary;
}

/** Each pairing by the name of its other server, which is fetched or built on demand. */
export const PAIRINGS: Readonly<Record<string, (current: ServerBinary) => Pairing | Promise<Pairing>>> = {
  "etcd-3.5": (current) => ({
    current: asEtcd36(current),
    other: { name: "etcd", command: [etcdWithV2()], isKvorum: false },
  }),
  "etcd-3.6": (current) => ({ current: asEtcd36(current), other: serverBinary("etcd") }),
  "etcd-3.7": (current) => ({ current, other: serverBinary("etcd-3.7") }),
  [LAST_RELEASE.name]: async (current) => {
    await ensureReleaseBuilt(LAST_RELEASE);
    return { current, other: serverBinary(join(releaseFolder(LAST_RELEASE), "dist/bin/etcd")) };
  },
};
