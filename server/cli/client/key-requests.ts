import { buffer } from "node:stream/consumers";
import type { Client } from "../../client/client.ts";
import { prefixEnd } from "../../client/prefix-end.ts";
import { watchChanges } from "../../client/watch-changes.ts";
import { Event_EventType } from "../../lib/proto/gen/kv_pb.js";
import { CommandError, ExitCode } from "../command-error.ts";
import { StandardOutput } from "../io/standard-output.ts";
import type { CommandOptions } from "./client-options.ts";
import { DEFAULT_ENDPOINT } from "./connection-flags.ts";
import { isConnectionRefused, isTimeout, withClient } from "./with-client.ts";

/** Selects a single key or, if `isPrefix` is set, all keys that begin with `key`. */
export interface KeySelector {
  readonly key: Uint8Array;
  readonly isPrefix: boolean;
}

const NEWLINE = Buffer.from("\n");

/** Implements `kvorum put`. Without a value, it stores its standard input unchanged. */
export async function put(
  options: CommandOptions,
  key: Uint8Array,
  valueArgument: Uint8Array | undefined,
): Promise<void> {
  const value = valueArgument ?? (await readValueFromStdin());
  await request(options, "write", (client) => client.kv.put({ key, value }, options));
  printLines(["OK"]);
}

/** Implements `kvorum get`. Prints each key and its value on separate lines. */
export async function get(options: CommandOptions, keys: KeySelector): Promise<void> {
  const { kvs } = await request(options, "read", (client) => client.kv.range(toKeyRange(keys), options));
  printLines(kvs.flatMap(({ key, value }) => [key, value]));
}

/** Implements `kvorum del`. Prints the number of deleted keys. */
export async function del(options: CommandOptions, keys: KeySelector): Promise<void> {
  const { deleted } = await request(options, "write", (client) => client.kv.deleteRange(toKeyRange(keys), options));
  printLines([String(deleted)]);
}

/**
 * Implements `kvorum watch`. Prints the type, key and value of each event. If a member fails, the watch resumes at
 * another endpoint.
 */
export async function watch(options: CommandOptions, keys: KeySelector): Promise<void> {
  await request(options, "read", async (client) => {
    // A watch retries forever. Send a range request first, so that a wrong endpoint or wrong credentials are reported.
    const { header } = await client.kv.range({ ...toKeyRange(keys), countOnly: true }, options);
    for await (const { events } of watchChanges(client, {
      ...toKeyRange(keys),
      startRevision: Number(header?.revision) + 1,
    }))
      printLines(events.flatMap(({ type, kv }) => [Event_EventType[type], kv?.key ?? "", kv?.value ?? ""]));
  });
}

/** Calls `withClient`, and appends a hint for the user to some error messages. */
async function request<T>(
  options: CommandOptions,
  kind: "read" | "write",
  use: (client: Client) => Promise<T>,
): Promise<T> {
  try {
    return await withClient(options, use);
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    if (kind === "write" && isTimeout(error)) error.message += " The write may still take effect.";
    else if (options.endpoints.join(",") === DEFAULT_ENDPOINT && isConnectionRefused(error))
      error.message += ' "kvorum dev" starts a throwaway cluster.';
    throw error;
  }
}

/**
 * Reads the value from standard input. Rejects empty input, because it can be the result of a failed command in a pipe
 * or of an unset shell variable.
 */
async function readValueFromStdin(): Promise<Uint8Array> {
  const value = process.stdin.isTTY ? Buffer.of() : await buffer(process.stdin);
  if (value.length > 0) return value;
  throw new CommandError(
    'put needs a value, as an argument or on standard input. Use "" for an empty one.',
    ExitCode.badArguments,
  );
}

function toKeyRange({ key, isPrefix }: KeySelector): { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array } {
  if (!isPrefix) return { key };
  // etcd has no empty key, so the range of all keys begins at the zero byte.
  return { key: key.length === 0 ? Buffer.of(0) : key, rangeEnd: prefixEnd(key) };
}

function printLines(lines: readonly (string | Uint8Array)[]): void {
  const output = new StandardOutput();
  for (const line of lines) {
    output.write(typeof line === "string" ? Buffer.from(line) : line);
    output.write(NEWLINE);
  }
  output.flush();
}
