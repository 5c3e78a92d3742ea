import { tuneCollector } from "../host/tune-collector.ts";
import { kvorumMain } from "./kvorum.ts";

tuneCollector();
void kvorumMain(process.argv.slice(2));
