import { etcd37, etcdBinaries, etcdutl37, etcdWithV2, releasedEtcdBinaries } from "./etcd-binaries.ts";
import { kubernetesBinaries } from "../kubernetes/binaries.ts";

/**
 * `node tools/programs/fetch-programs.ts [--core]`: downloads or builds the programs of etcd and Kubernetes in advance,
 * because that takes longer than a test's timeout. `--core` fetches only those of etcd 3.6.
 */
if (process.argv.includes("--core")) {
  console.log(`the programs are in ${releasedEtcdBinaries()}`);
} else {
  etcdBinaries();
  etcdWithV2();
  etcd37("etcd");
  etcdutl37();
  console.log(`the programs are in ${kubernetesBinaries()}`);
}
