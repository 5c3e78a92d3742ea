/** What the launcher says of SIGHUP, which Node takes back into its own hands before anybody could look: `ignored`, or `default`. */
const SIGHUP_VARIABLE = "KVORUM_SIGHUP";

/** Whether the process is known to have been started with SIGHUP ignored. */
export function isUnderNohup(): boolean {
  return process.env[SIGHUP_VARIABLE] === "ignored";
}

/**
 * Runs once when the process is asked to stop; afterwards the signal acts as if nobody had caught it. As in
 * Go, a process that was started with SIGHUP ignored, by `nohup`, outlives its terminal. Without the launcher that is not
 * known, and a member that lives on does less harm.
 */
export function onShutdownSignal(stop: (signal: NodeJS.Signals) => Promise<void>): void {
  if (process.env[SIGHUP_VARIABLE] !== "default") process.on("SIGHUP", () => undefined);
  let isStopping = false;
  for (const signal of ["SIGTERM", "SIGINT"] as const) {
    process.on(signal, () => {
      if (isStopping) return;
      isStopping = true;
      void stop(signal).finally(() => {
        // As process 1 of a container the default action would be ignored.
        if (process.pid === 1) process.exit(0);
        process.removeAllListeners(signal);
        process.kill(process.pid, signal);
      });
    });
  }
}
