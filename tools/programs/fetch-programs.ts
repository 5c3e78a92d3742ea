import { etcd37, etcdBinaries, etcdWithV2 } from "./etcd-binaries.ts";
import { kubernetesBinaries } from "../kubernetes/binaries.ts";

/**
 * `node tools/programs/fetch-programs.ts`: downloads or builds the programs of etcd and Kubernetes in advance, because that takes
 * longer than a test's timeout.
 */
etcdBinaries();
etcdWithV2();
etcd37("etcd");
console.log(`the programs are in ${kubernetesBinaries()}`);
