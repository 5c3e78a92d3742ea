import {
  earlyEtcd35,
  etcd34,
  etcd37,
  etcdutl37,
  etcdWithV2,
  releasedEtcdBinaries,
} from "#/tools/programs/etcd-binaries.ts";

/** A release of etcd, and the tool with which it restores a snapshot. */
export interface Release {
  readonly name: string;
  readonly minor: number;
  readonly server: string;
  readonly tool: string;
}

/** Returns the releases that make pasts, oldest first. The second leaves stale members alone, and the third deletes them. */
export function etcdReleases(): readonly Release[] {
  const folder = releasedEtcdBinaries();
  return [
    { name: "3.4", minor: 4, server: etcd34("etcd"), tool: etcd34("etcdctl") },
    { name: "3.5.21", minor: 5, server: earlyEtcd35("etcd"), tool: earlyEtcd35("etcdutl") },
    { name: "3.5", minor: 5, server: etcdWithV2(), tool: earlyEtcd35("etcdutl") },
    { name: "3.6", minor: 6, server: `${folder}/etcd`, tool: `${folder}/etcdutl` },
    { name: "3.7", minor: 7, server: etcd37("etcd"), tool: etcdutl37() },
  ];
}
