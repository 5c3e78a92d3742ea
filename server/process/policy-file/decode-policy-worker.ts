import { parentPort, workerData } from "node:worker_threads";
import { decodePolicy } from "../config/sources/decode-policy.ts";

// This thread decodes one policy file and exits. Parsing a large file would delay the member's heartbeats.
parentPort?.postMessage(decodePolicy(workerData as Uint8Array), []);
