import { once } from "node:events";
import type { Server } from "node:http";
import { join } from "node:path";
import { changeFeed } from "../../etcd/change-feed.ts";
import { toJobError } from "../job/job-error.ts";
import { createJobDependencies } from "../job/job-dependencies.ts";
import { createStatusServer, isLocal } from "../job/status-server.ts";
import { openStore, type StoreFlags } from "../store/open-store.ts";
import { ArchiveStore } from "./archive-store.ts";
import { Archiver } from "./archiver.ts";
import type { Timeline } from "./segment-name.ts";

/** The flags of `kvorum-operator archive`. */
export interface ArchiveFlags extends StoreFlags, Timeline {
  /** The client URLs of the cluster's members, separated by commas. */
  readonly endpoint: string;
  readonly tlsFolder?: string;
  /** The interval at which the collected changes are written to the store. */
  readonly periodMs: number;
  readonly retentionMs: number;
  readonly port: number;
  /** The UID of the pod, by which the operator identifies itself on that port. */
  readonly podUid?: string | undefined;
}

/** Runs an archiver, which continuously copies a cluster's changes to a backup store, until `signal` aborts. */
export async function runArchiver(
  flags: ArchiveFlags,
  log: (line: string) => void,
  signal: AbortSignal,
): Promise<void> {
  const { namespace, cluster, clusterUid, clusterId, tlsFolder: folder, periodMs, retentionMs } = flags;
  const dependencies = createJobDependencies(log);
  // The client rereads these files, so it picks up renewed certificates.
  const tls = folder && {
    caFile: join(folder, "ca.crt"),
    certFile: join(folder, "tls.crt"),
    keyFile: join(folder, "tls.key"),
  };
  const feed = changeFeed({ endpoints: flags.endpoint.split(","), ...(tls && { tls }) }, clusterId);
  const store = new ArchiveStore(() => openStore(flags, dependencies), flags.encryptionKeyFile, dependencies);
  const timeline = { namespace, cluster, clusterUid, clusterId };
  const archiver = new Archiver({ timeline, feed, store, periodMs, retentionMs, log });
  const server = createStateServer(archiver, flags.podUid).listen(flags.port);
  await once(server, "listening");
  try {
    await archiver.run(signal);
  } finally {
    server.close().closeAllConnections();
    feed.close();
    store.close();
  }
}

/**
 * Creates the archiver's HTTP server, which reports the archive's state. It reads the store only for a port-forward,
 * and for one request at a time.
 */
export function createStateServer(archiver: Archiver, podUid: string | undefined): Server {
  let isBusy = false;
  return createStatusServer(podUid, (request, response) => {
    const reply = (status: number, body: object): void => void response.writeHead(status).end(JSON.stringify(body));
    const timeMs = /^\/revision\/(\d{1,13})$/.exec(request.url ?? "")?.[1];
    if (request.url === "/state") return reply(200, archiver.state());
    if (timeMs === undefined || !isLocal(request)) return reply(404, {});
    if (isBusy) return reply(429, { message: "the archiver is answering another request: try again" });
    isBusy = true;
    void archiver
      .revisionAt(Number(timeMs))
      .then(
        (revision) => reply(200, { revision }),
        (error: unknown) => reply(422, { message: toJobError(error).message }),
      )
      .finally(() => (isBusy = false));
  });
}
