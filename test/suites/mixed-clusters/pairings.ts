import { join } from "node:path";
import { etcdWithV2 } from "../../../tools/programs/etcd-binaries.ts";
import { asEtcd36, serverBinary, type ServerBinary } from "../../support/members/server-binary.ts";
import { ensureReleaseBuilt, releaseFolder } from "../../integration/promises/built-release.ts";
import { RELEASES } from "../../integration/promises/releases.ts";

/** The last release that forwards every proposal without a term, as etcd does. */
const RELEASE = RELEASES.find(({ name }) => name === "58d16e21")!;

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
  [RELEASE.name]: async (current) => {
    await ensureReleaseBuilt(RELEASE);
    return { current, other: serverBinary(join(releaseFolder(RELEASE), "dist/bin/etcd")) };
  },
};
