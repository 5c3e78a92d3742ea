import { etcd37, etcdBinaries, etcdWithV2 } from "./etcd-binaries.ts";
import { kubernetesBinaries } from "./kubernetes/binaries.ts";

/** `node tools/programs.ts`: downloads or builds the programs of etcd and Kubernetes. That takes longer than a test may. */
etcdBinaries();
etcdWithV2();
etcd37("etcd");
console.log(`the programs are in ${kubernetesBinaries()}`);
