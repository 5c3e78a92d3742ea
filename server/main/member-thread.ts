import { parentPort, Worker, type MessagePort } from "node:worker_threads";
import { must } from "../base/assert.ts";
import type { Config } from "../config/config.ts";
import type { ProcessGuard } from "../host/process-guard.ts";
import type { LogFields, Logger } from "../ports/logger.ts";
import { endProcess, handleFailures, type Failure, type FailureHandling } from "./fatal.ts";

/** What passes through a thread is short-lived, and there is little of it at a time. */
const YOUNG_MB = 12;

/** What every thread tells the process, besides its work. */
type Notice =
  | {
      readonly kind: "log";
      readonly level: keyof Logger;
      readonly text: string;
      readonly fields: LogFields | undefined;
    }
  | { readonly kind: "bug" }
  | { readonly kind: "failure"; readonly failure: Failure };

export interface ThreadOwner {
  readonly logger: Logger;
  readonly guard: Pick<ProcessGuard, "countBug">;
  readonly onFatal: (error: unknown) => void;
}

/** Starts a thread without which the member cannot go on. It says by a message why it ends, and the process ends with it. */
export function startThread(
  name: "log" | "connection",
  workerData: { readonly port: MessagePort },
  { logger, guard, onFatal }: ThreadOwner,
): void {
  // The same module is TypeScript in the repository and JavaScript when built.
  const file = new URL(`./${name}-thread-worker.${import.meta.url.endsWith(".ts") ? "ts" : "js"}`, import.meta.url);
  const resourceLimits = { maxYoungGenerationSizeMb: YOUNG_MB };
  const worker = new Worker(file, { workerData, resourceLimits, transferList: [workerData.port] });
  worker.on("message", (notice: Notice) => {
    if (notice.kind === "log") logger[notice.level](notice.text, notice.fields);
    else if (notice.kind === "bug") guard.countBug();
    else endProcess(logger)(notice.failure);
  });
  worker.on("error", onFatal);
  worker.on("exit", () => onFatal(new Error(`the ${name} thread has ended`)));
}

/** The first thing that such a thread does. */
export function enterThread(logLevel: Config["logLevel"]): FailureHandling & { readonly logger: Logger } {
  const logger: Logger = {
    debug: logLevel === "debug" ? sayAt("debug") : () => undefined,
    info: sayAt("info"),
    warn: sayAt("warn"),
    error: sayAt("error"),
  };
  return { logger, ...handleFailures(logger, { end: endThread, onBug: () => notify({ kind: "bug" }) }) };
}

function endThread(failure: Failure): void {
  notify({ kind: "failure", failure });
  process.exit(failure.exitStatus);
}

function notify(notice: Notice): void {
  must(parentPort ?? undefined, "this is a thread that another one has started").postMessage(notice, []);
}

function sayAt(level: keyof Logger): Logger["info"] {
  return (text, fields) => notify({ kind: "log", level, text, fields: fields && cloneable(fields) });
}

/** Text in place of what cannot change threads. */
function cloneable(fields: LogFields): LogFields {
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [name, typeof value === "function" ? String(value) : value]),
  );
}
