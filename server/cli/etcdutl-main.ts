import { tuneCollector } from "../host/tune-collector.ts";
import { etcdutlMain } from "./etcdutl.ts";

tuneCollector();
await etcdutlMain(process.argv.slice(2));
