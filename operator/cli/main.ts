import { operatorMain } from "./operator-command.ts";

process.exitCode = await operatorMain(process.argv.slice(2), { out: writerOf("stdout"), err: writerOf("stderr") });

/** Node queues what a pipe does not take, and the exit waits for it. A reader that has gone must not end a Job. */
function writerOf(name: "stdout" | "stderr"): (text: string) => void {
  let stream: NodeJS.WriteStream | undefined;
  return (text) => void (stream ??= process[name].on("error", () => undefined)).write(text);
}
