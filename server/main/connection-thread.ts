import { MessageChannel, type MessagePort } from "node:worker_threads";
import type { Config } from "../config/config.ts";
import type { TlsFiles } from "../host/tls/tls-files.ts";
import { ConnectionThreads } from "../relay/connection-threads.ts";
import { startThread, type ThreadOwner } from "./member-thread.ts";

/** What a thread for connections is started with. */
export interface ConnectionThreadSetup extends Pick<Config, "logLevel"> {
  readonly port: MessagePort;
  readonly tls: TlsFiles | undefined;
}

/** Undefined: --connection-threads asks for none. */
export function startConnectionThreads(
  { connectionThreads, logLevel }: Config,
  tls: TlsFiles | undefined,
  owner: ThreadOwner,
): ConnectionThreads | undefined {
  const ports = Array.from({ length: connectionThreads }, () => {
    const { port1, port2 } = new MessageChannel();
    const setup: ConnectionThreadSetup = { port: port2, tls, logLevel };
    startThread("connection", setup, owner);
    return port1;
  });
  return ports.length > 0 ? new ConnectionThreads(ports) : undefined;
}
