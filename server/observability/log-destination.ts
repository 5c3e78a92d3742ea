import type { DestinationStream } from "pino";
import { consoleLines } from "./console-lines.ts";

/** Creates a destination that writes each log line to all outputs in the given format. */
export function logDestination(outputs: readonly DestinationStream[], format: "json" | "console"): DestinationStream {
  const all: DestinationStream = {
    write(line) {
      for (const output of outputs) output.write(line);
    },
  };
  return format === "console" ? consoleLines(all) : all;
}
