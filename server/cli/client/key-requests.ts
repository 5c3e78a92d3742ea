import { buffer } from "node:stream/consumers";
import type { ClientOptions } from "../../client/client.ts";
import { prefixEnd } from "../../client/key-range-end.ts";
import { watchChanges } from "../../client/watch-changes.ts";
import { Event_EventType } from "../../proto/gen/kv_pb.js";
import { CommandError, ExitCode } from "../command-error.ts";
import { StandardOutput } from "../standard-output.ts";
import { withClient } from "./with-client.ts";

/** One key, or all keys that begin with it. */
export interface Keys {
  readonly key: string;
  readonly isPrefix: boolean;
}

const NEWLINE = Buffer.from("\n");

/** `kvorum put`. Without a value it stores its standard input unchanged. */
export async function put(options: ClientOptions, key: string, text: string | undefined): Promise<void> {
  const value = text === undefined ? await pipedValue() : Buffer.from(text);
  await withClient(options, (client) => client.kv.put({ key: Buffer.from(key), value }));
  printLines(["OK"]);
}

/** `kvorum get`: a line for each key and one for its value. */
export async function get(options: ClientOptions, keys: Keys): Promise<void> {
  const { kvs } = await withClient(options, (client) => client.kv.range(rangeOf(keys)));
  printLines(kvs.flatMap(({ key, value }) => [key, value]));
}

/** `kvorum del`. */
export async function del(options: ClientOptions, keys: Keys): Promise<void> {
  const { deleted } = await withClient(options, (client) => client.kv.deleteRange(rangeOf(keys)));
  printLines([String(deleted)]);
}

/** `kvorum watch`: the type, key and value of each event. It resumes at another endpoint when a member fails. */
export async function watch(options: ClientOptions, keys: Keys): Promise<void> {
  await withClient(options, async (client) => {
    // A watch retries without end, so a read reports a wrong endpoint or login first.
    const { header } = await client.kv.range({ ...rangeOf(keys), countOnly: true });
    for await (const { events } of watchChanges(client, {
      ...rangeOf(keys),
      startRevision: Number(header?.revision) + 1,
    }))
      printLines(events.flatMap(({ type, kv }) => [Event_EventType[type], kv?.key ?? "", kv?.value ?? ""]));
  });
}

/** An empty value is refused: it is what a failed command in a pipe, or an unset shell variable, leaves. */
async function pipedValue(): Promise<Uint8Array> {
  const value = process.stdin.isTTY ? Buffer.of() : await buffer(process.stdin);
  if (value.length > 0) return value;
  throw new CommandError(
    'put needs a value, as an argument or on standard input. Use "" for an empty one.',
    ExitCode.badArguments,
  );
}

function rangeOf({ key: text, isPrefix }: Keys): { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array } {
  const key = Buffer.from(text);
  if (!isPrefix) return { key };
  // etcd has no empty key: the range of all keys begins at the zero byte.
  return { key: text === "" ? Buffer.of(0) : key, rangeEnd: prefixEnd(key) };
}

function printLines(lines: readonly (string | Uint8Array)[]): void {
  const output = new StandardOutput();
  for (const line of lines) {
    output.write(typeof line === "string" ? Buffer.from(line) : line);
    output.write(NEWLINE);
  }
  output.flush();
}
