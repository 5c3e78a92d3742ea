import { useNativeCrc32c } from "../host/native-crc32c.ts";
import { fitThreadPool } from "../host/thread-limit.ts";
import { tuneCollector } from "../host/v8/tune-collector.ts";
import { etcdutlMain } from "./etcdutl/etcdutl.ts";

useNativeCrc32c();
tuneCollector();
fitThreadPool();
void etcdutlMain(process.argv.slice(2));
