import { join } from "node:path";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { startGoClient } from "./go-client.ts";
import type { TestCase } from "./test-case.ts";

const PROGRAM = "large-store-clients";
const SOURCES = [join(import.meta.dirname, `${PROGRAM}.go`)];
/** As in large-store-clients.go. */
export const VALUE_BYTES = 10 * 1024;
const PUT_TIMEOUT_MS = 5000;

export interface Put {
  /** The Unix time at which the put ended. */
  readonly atMs: number;
  readonly tookMs: number;
  /** `ok`, or the error. */
  readonly result: string;
}

/** Creates keys under `large/` in the cluster `x`. */
export async function fillStore(test: TestCase, keys: number, timeoutMs: number): Promise<void> {
  await startGoClient(test, PROGRAM, SOURCES, ["fill", String(keys)]);
  const finalPhase = async (): Promise<string | undefined> =>
    /Succeeded|Failed/.exec(await test.kubectl("get", "pod", PROGRAM, "--output=jsonpath={.status.phase}"))?.[0];
  if ((await waitUntil("the store is filled", finalPhase, { timeoutMs, everyMs: 2000 })) === "Failed")
    throw new Error(`the fill failed: ${await test.kubectl("logs", PROGRAM)}`);
  await test.kubectl("delete", "pod", PROGRAM);
}

/** Has Go clients overwrite those keys through the Service during `action`. Returns their puts, oldest first. */
export async function overwriteDuring(
  test: TestCase,
  { keys, putsPerSecond }: { readonly keys: number; readonly putsPerSecond: number },
  action: () => Promise<void>,
): Promise<readonly Put[]> {
  await startGoClient(test, PROGRAM, SOURCES, ["overwrite", String(keys), String(putsPerSecond)]);
  await waitForPutAfter(test, 0);
  const startMs = Date.now();
  await action();
  await waitForPutAfter(test, Date.now() + PUT_TIMEOUT_MS);
  const puts = await readPuts(test);
  if (puts[0].atMs > startMs) throw new Error("the kubelet has rotated the clients' log, so some puts are unknown");
  await test.kubectl("delete", "pod", PROGRAM);
  return puts;
}

async function waitForPutAfter(test: TestCase, unixMs: number): Promise<void> {
  const find = async (): Promise<Put | undefined> =>
    (await readPuts(test, "--tail=10")).find(({ atMs }) => atMs > unixMs);
  await waitUntil("the clients write", find, { timeoutMs: 120_000, everyMs: 1000 });
}

async function readPuts(test: TestCase, ...flags: readonly string[]): Promise<readonly Put[]> {
  const log = await test.kubectl("logs", PROGRAM, ...flags);
  return Array.from(log.matchAll(/^(\d+) (\d+) (.+)\n/gm), ([, atMs, tookMs, result]) => {
    return { atMs: Number(atMs), tookMs: Number(tookMs), result };
  });
}
