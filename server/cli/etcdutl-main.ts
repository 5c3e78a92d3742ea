import { tuneCollector } from "../host/v8/tune-collector.ts";
import { etcdutlMain } from "./etcdutl.ts";

tuneCollector();
void etcdutlMain(process.argv.slice(2));
