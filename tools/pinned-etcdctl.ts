import { errorChainMessages } from "./error-chain-messages.ts";
import { shippedEtcdctl } from "./programs/etcd-binaries.ts";

/** `node tools/pinned-etcdctl.ts`: fetches the pinned etcdctl unless it is in the cache, and prints only its path. */
console.log = console.error;
try {
  process.stdout.write(`${shippedEtcdctl()}\n`);
} catch (error) {
  console.error(errorChainMessages(error).join("\n  because: "));
  process.exitCode = 1;
}
