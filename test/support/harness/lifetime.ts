import { AsyncLocalStorage } from "node:async_hooks";
import { afterAll, beforeAll, onTestFinished } from "vitest";

type Cleanup = () => unknown;

/** The list of cleanups of the enclosing `forAll` call. Outside such a call, cleanups run at the end of the test. */
const currentCleanups = new AsyncLocalStorage<Cleanup[]>();

/**
 * Registers a cleanup for the end of the test. Inside `forAll`, the cleanup runs at the end of the file or the
 * `describe` block.
 */
export function atEnd(cleanup: Cleanup): void {
  const cleanups = currentCleanups.getStore();
  if (cleanups) cleanups.push(cleanup);
  else onTestFinished(async () => void (await cleanup()));
}

/** Runs a function outside a test, and then the cleanups that it has registered with `atEnd`, in reverse order. */
export async function withCleanups(run: () => Promise<void>): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const cleanups: Cleanup[] = [];
  try {
    await currentCleanups.run(cleanups, run);
  } finally {
    for (const cleanup of cleanups) stack.defer(async () => void (await cleanup()));
  }
}

/**
 * Sets up a fixture for all tests of the file or of the enclosing `describe` block, and returns a getter for it. The
 * cleanups that `start` registers with `atEnd` run in reverse order after the last test.
 */
export function forAll<T>(start: () => Promise<T>): () => T {
  const cleanups: Cleanup[] = [];
  let started: { readonly value: T } | undefined;
  beforeAll(async () => {
    started = { value: await currentCleanups.run(cleanups, start) };
  });
  afterAll(async () => {
    for (const cleanup of cleanups.splice(0).toReversed()) await cleanup();
  });
  return () => {
    if (!started) throw new Error("a shared fixture is available only inside a test");
    return started.value;
  };
}
