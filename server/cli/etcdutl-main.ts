import { useNativeCrc32c } from "../storage/checksums/native-crc32c.ts";
import { fitThreadPool } from "../lib/system/thread-limit.ts";
import { tuneCollector } from "../lib/v8/tune-collector.ts";
import { etcdutlMain } from "./etcdutl/etcdutl.ts";

useNativeCrc32c();
tuneCollector();
fitThreadPool();
void etcdutlMain(process.argv.slice(2));
