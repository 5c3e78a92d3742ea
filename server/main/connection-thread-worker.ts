import { workerData } from "node:worker_threads";
import { ServerTls } from "../host/tls/tls-files.ts";
import { relayConnections } from "../relay/relay-connections.ts";
import { logRejection } from "./listeners/client-rejections.ts";
import type { ConnectionThreadSetup } from "./connection-thread.ts";
import { enterThread } from "./member-thread.ts";

const { port, tls, logLevel } = workerData as ConnectionThreadSetup;
const { logger, guard } = enterThread(logLevel);
relayConnections(port, { guard, onRejected: logRejection(logger), tls: tls && new ServerTls(tls, logger) });
