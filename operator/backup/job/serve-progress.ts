import type { Server } from "node:http";
import type { JobProgress } from "../../types/jobs/job-progress.ts";
import type { JobEnvironment } from "./job-result.ts";
import { createStatusServer } from "./status-server.ts";

type ReadProgress = () => JobProgress | undefined;

/** Serves a Job's progress to the operator, because a Job has no access to the API server. A failure is only logged. */
export function serveProgress(
  { progressPort, podUid, log }: JobEnvironment,
  read: ReadProgress,
): Disposable | undefined {
  if (progressPort === undefined) return undefined;
  const server = createProgressServer(podUid, read);
  server.on("error", ({ message }) => log(`the status will show no progress: ${message}`)).listen(progressPort);
  return { [Symbol.dispose]: () => server.close().closeAllConnections() };
}

/** Creates the server of `serveProgress`. */
export function createProgressServer(podUid: string | undefined, read: ReadProgress): Server {
  return createStatusServer(podUid, (_, response) => {
    response.setHeader("content-type", "application/json").end(JSON.stringify(read() ?? {}));
  });
}
