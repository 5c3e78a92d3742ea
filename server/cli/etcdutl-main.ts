import { tuneCollector } from "../host/tune-collector.ts";
import { etcdutlMain } from "./etcdutl.ts";

tuneCollector();
void etcdutlMain(process.argv.slice(2));
