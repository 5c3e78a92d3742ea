import { standardStream } from "../../observability/logs/standard-stream.ts";
import { jsonLogger } from "../../observability/logs/json-logger.ts";
import { flushLogs, LogQueue } from "../../observability/logs/log-queue.ts";

/** The exit status of a Go program after SIGQUIT. */
const QUIT_STATUS = 2;

/** The parts of Node's diagnostic report that show what a thread does and waits for. Others hold the command line. */
const SECTIONS = ["javascriptStack", "javascriptHeap", "resourceUsage", "libuv"] as const;

type Report = Readonly<Record<(typeof SECTIONS)[number], unknown>> & { readonly workers?: readonly Report[] };

/** Prints the stacks and the open handles of every thread to standard error, and exits, as a Go program does on SIGQUIT. */
export function quitWithReport(): void {
  // The report would otherwise look up the name of every connected address.
  Object.assign(process.report, { excludeNetwork: true });
  const report = process.report.getReport() as Report;
  const threads = [report, ...(report.workers ?? [])].map((thread) =>
    Object.fromEntries(SECTIONS.map((name) => [name, thread[name]])),
  );
  flushLogs();
  const output = new LogQueue(standardStream("stderr"), (destination) => jsonLogger(destination, "error"));
  output.write(`SIGQUIT: quit\n${JSON.stringify(threads, undefined, 2)}\n`);
  process.exit(QUIT_STATUS);
}
