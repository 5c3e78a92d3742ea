import { constants } from "node:os";
import { pluginMain } from "./plugin-command.ts";

// `process.exit` runs the exit handlers, which stop the port-forwards and remove the key files.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const)
  process.on(signal, () => {
    // If there is a second listener, it forwards the signal to a child process and waits for the child to exit.
    if (process.listenerCount(signal) === 1) process.exit(128 + constants.signals[signal]);
  });
process.stdout.on("error", (error: NodeJS.ErrnoException) => {
  if (error.code === "EPIPE") process.exit(0);
  throw error;
});

process.exitCode = await pluginMain(process.argv.slice(2), process);
