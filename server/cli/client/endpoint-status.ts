import type { StatusResponse } from "../../lib/proto/gen/rpc_pb.js";
import { CommandError } from "../command-error.ts";
import type { CommandOptions } from "./client-options.ts";
import { withClient } from "./with-client.ts";
import { formatTable } from "../io/terminal-text.ts";

const HEADINGS = ["ENDPOINT", "ID", "ROLE", "VERSION", "DB SIZE", "REVISION", "TERM", "ERRORS"];

/** Implements `kvorum status`. Prints a row for each endpoint that responds, and then throws if any endpoint failed. */
export async function printStatus(options: CommandOptions): Promise<void> {
  const results = await Promise.allSettled(
    options.endpoints.map((endpoint) =>
      withClient({ ...options, endpoints: [endpoint] }, async (client) =>
        statusRow(endpoint, await client.maintenance.status({}, options)),
      ),
    ),
  );
  const rows = results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
  if (rows.length > 0) process.stdout.write(formatTable([HEADINGS, ...rows]));
  const failures = results.flatMap((result) => (result.status === "rejected" ? [result.reason as Error] : []));
  const unexpectedError = failures.find((error) => !(error instanceof CommandError));
  if (unexpectedError !== undefined) throw unexpectedError;
  if (failures.length > 0) throw new CommandError(failures.map(({ message }) => message).join("\n"));
}

function statusRow(
  endpoint: string,
  { header, leader, isLearner, version, dbSize, raftTerm, errors }: StatusResponse,
): string[] {
  const id = header?.memberId ?? 0n;
  const role = isLearner ? "learner" : leader === id ? "leader" : "follower";
  const size = `${(Number(dbSize) / 1e6).toFixed(1)} MB`;
  return [
    endpoint,
    id.toString(16),
    role,
    version,
    size,
    String(header?.revision),
    String(raftTerm),
    errors.join("; "),
  ];
}
