import { createServer } from "node:http";
import type { JobProgress } from "../../types/jobs/job-progress.ts";

const MAX_CONNECTIONS = 16;

/** Serves a Job's progress to the operator, because a Job has no access to the API server. A failure is only logged. */
export function serveProgress(
  port: number,
  read: () => JobProgress | undefined,
  log: (line: string) => void,
): Disposable {
  const server = createServer((_, response) => {
    response.setHeader("content-type", "application/json").end(JSON.stringify(read() ?? {}));
  });
  server.maxConnections = MAX_CONNECTIONS;
  server.on("error", ({ message }) => log(`the status will show no progress: ${message}`)).listen(port);
  return { [Symbol.dispose]: () => server.close().closeAllConnections() };
}
