import { useNativeCrc32c } from "../storage/checksums/native-crc32c.ts";
import { fitThreadPool } from "../lib/system/thread-limit.ts";
import { tuneCollector } from "../lib/v8/tune-collector.ts";
import { exitWithParent } from "./dev/exit-with-parent.ts";

void main();

/**
 * Runs the `kvorum` executable. `kvorum etcd` and `kvorum etcdutl` run those executables' own entry points, with the
 * remaining arguments.
 */
async function main(): Promise<void> {
  const command = process.argv[2];
  if (command === "etcd" || command === "etcdutl") {
    process.argv.splice(2, 1);
    exitWithParent();
    await (command === "etcd" ? import("./etcd-main.ts") : import("./etcdutl-main.ts"));
  } else {
    const { kvorumMain } = await import("./kvorum.ts");
    useNativeCrc32c();
    tuneCollector();
    fitThreadPool();
    await kvorumMain(process.argv.slice(2));
  }
}
