import { flushLogs } from "../../observability/logs/log-queue.ts";
import { quitWithReport } from "./quit-report.ts";

/**
 * The environment variable in which the launcher passes the inherited disposition of SIGHUP: `ignored` or `default`.
 * Node resets the disposition before any script can read it.
 */
const SIGHUP_VARIABLE = "KVORUM_SIGHUP";

/** These would terminate Node. They have no effect on a Go program, and scripts send some after they rotate a log. */
const IGNORED_SIGNALS = ["SIGUSR1", "SIGUSR2", "SIGALRM", "SIGVTALRM", "SIGXCPU", "SIGIO", "SIGPWR"] as const;

/** Checks whether the launcher reported that the process was started with SIGHUP ignored. */
export function isUnderNohup(): boolean {
  return process.env[SIGHUP_VARIABLE] === "ignored";
}

/**
 * Calls `stop` once on SIGTERM or SIGINT, and then raises the signal again with its default action.
 *
 * As in Go, a process that was started with SIGHUP ignored, for example by `nohup`, keeps running after its terminal
 * closes. Without the launcher, the inherited disposition is unknown. SIGHUP is then ignored too, because a member that
 * keeps running does less harm than one that exits unexpectedly.
 */
export function onShutdownSignal(stop: (signal: NodeJS.Signals) => Promise<void>): void {
  if (process.env[SIGHUP_VARIABLE] !== "default") process.on("SIGHUP", () => undefined);
  for (const signal of IGNORED_SIGNALS) process.on(signal, () => undefined);
  // The exit may wait for a hung disk, so a second signal has its default action.
  process.once("SIGQUIT", quitWithReport);
  let isStopping = false;
  for (const signal of ["SIGTERM", "SIGINT"] as const) {
    process.on(signal, () => {
      if (isStopping) return;
      isStopping = true;
      void stop(signal).finally(() => {
        // The kernel ignores a signal's default action for PID 1 of a container.
        if (process.pid === 1) process.exit(0);
        flushLogs();
        process.removeAllListeners(signal);
        process.kill(process.pid, signal);
      });
    });
  }
}
