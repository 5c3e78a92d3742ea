import { spawnSync } from "node:child_process";
import { etcdBinary } from "#/test/support/members/etcd-binaries.ts";
import { kvorumTool } from "#/test/support/members/kvorum-tool.ts";

/**
 * The result of an etcdutl run. Timestamps and source locations are omitted, because they always differ between etcd's
 * tool and Kvorum's.
 */
export interface Outcome {
  readonly status: number | null;
  readonly stdout: string;
  /** The last line that begins with "Error:". */
  readonly error: string | undefined;
  /** The messages of the info and warning log lines, except those that bbolt logs. */
  readonly messages: readonly string[];
}

/** Runs etcd's etcdutl. */
export function runEtcdTool(...args: readonly string[]): Outcome {
  const { status, stdout, stderr } = spawnSync(etcdBinary("etcdutl"), args, { encoding: "utf8", timeout: 120_000 });
  return toOutcome(status, stdout, stderr);
}

/** Runs Kvorum's etcdutl. */
export function runKvorumTool(...args: readonly string[]): Outcome {
  const { status, stdout, stderr } = kvorumTool("etcdutl", ...args);
  return toOutcome(status, stdout, stderr);
}

function toOutcome(status: number | null, stdout: string, stderr: string): Outcome {
  const lines = stderr.split("\n");
  return {
    status,
    // After an error, Cobra prints the command's usage, while Kvorum points to --help.
    stdout: status === 0 ? stdout : "",
    error: lines.findLast((line) => line.startsWith("Error:")),
    messages: lines.flatMap((line) => {
      const [, level = "", , ...rest] = line.split("\t");
      if (!["info", "warn"].includes(level)) return [];
      const [time = "", , ...fields] = line.split("\t");
      // etcd's lines have the source location before the message.
      const messageFields = fields.filter((field) => !/^[\w/@.-]+\.go:\d+$/.test(field));
      return time === "" || rest.length === 0 || fields[0] === "bbolt" ? [] : [messageFields[0] ?? ""];
    }),
  };
}
