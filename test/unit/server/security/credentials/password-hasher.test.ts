import { expect, onTestFinished, test } from "vitest";
import { MAX_WAITERS, WorkerPasswordHasher } from "#/server/security/credentials/password-hasher.ts";
import { goldenFile } from "#/test/support/harness/golden.ts";
import { text } from "#/test/support/storage/test-machine.ts";

/** Reports that the caller is still waiting for the result, so the hasher does not skip its request. */
const alwaysWaiting = (): boolean => true;

function createHasher(cost: number): WorkerPasswordHasher {
  const hasher = new WorkerPasswordHasher(cost);
  onTestFinished(() => hasher.stop());
  return hasher;
}

test("a password matches its hash, which has the configured cost and etcd's format", async () => {
  const hasher = createHasher(5);
  const hash = await hasher.hash("pässword");
  expect(hash).toMatch(/^\$2a\$05\$.{53}$/);
  expect(await hasher.matches("pässword", hash, alwaysWaiting)).toBe(true);
  expect(await hasher.matches("password", hash, alwaysWaiting)).toBe(false);
  expect(await hasher.hash("pässword")).not.toBe(hash);
});

interface Golden {
  readonly buckets: { readonly authUsers: { readonly entries: readonly { keyText: string; valueHex: string }[] } };
}

test("verifies hashes created by etcd", async () => {
  const golden = JSON.parse(text(goldenFile("snapshots/auth.json"))) as Golden;
  const hasher = createHasher(4);
  for (const [user, password] of [
    ["root", "rootpw"],
    ["u1", "pw"],
  ] as const) {
    const { valueHex } = golden.buckets.authUsers.entries.find(({ keyText }) => keyText === user)!;
    const hash = /\$2a\$10\$.{53}/.exec(Buffer.from(valueHex, "hex").toString("latin1"))![0];
    expect(await hasher.matches(password, hash, alwaysWaiting)).toBe(true);
    expect(await hasher.matches(`${password}x`, hash, alwaysWaiting)).toBe(false);
  }
});

test.each(["", "x", "$2a$10$", `$9z$99$${"?".repeat(53)}`, "?".repeat(60)])(
  "the malformed hash %j does not match a password",
  async (hash) => {
    expect(await createHasher(4).matches("password", hash, alwaysWaiting)).toBe(false);
  },
);

test("hashing does not block the event loop", async () => {
  const hasher = createHasher(12);
  await hasher.matches("", "", alwaysWaiting);
  let ticks = 0;
  const timer = setInterval(() => ticks++, 1);
  await hasher.hash("password");
  clearInterval(timer);
  // Bcrypt takes hundreds of milliseconds at this cost. On the main thread, it would prevent every tick.
  expect(ticks).toBeGreaterThan(5);
});

test("skips abandoned requests, and rejects new ones while the queue is full", async () => {
  const hasher = createHasher(10);
  const hash = await hasher.hash("password");
  const comparisons = Array.from({ length: MAX_WAITERS }, (_, index) =>
    hasher.matches("password", hash, () => index === 0),
  );
  // Attach the handlers immediately. If hashing takes a second, these requests are rejected before the first one
  // completes.
  const others = Promise.allSettled(comparisons.slice(1));
  await expect(hasher.matches("password", hash, alwaysWaiting)).rejects.toMatchObject({ fault: "too-many-requests" });
  expect(await comparisons[0]).toBe(true);
  expect((await others).filter(({ status }) => status === "fulfilled")).toEqual([]);
  expect(await hasher.matches("password", hash, alwaysWaiting)).toBe(true);
});

test("300 concurrent logins with the same credentials all succeed", async () => {
  const hasher = createHasher(10);
  const hash = await hasher.hash("password");
  const logins = Array.from({ length: 300 }, () => hasher.matches("password", hash, alwaysWaiting));
  expect(new Set(await Promise.all(logins))).toEqual(new Set([true]));
});

test("rejects pending requests when the hasher stops", async () => {
  const hasher = createHasher(10);
  const hash = hasher.hash("password");
  const rejection = expect(hash).rejects.toMatchObject({ fault: "stopped" });
  await hasher.stop();
  await rejection;
});

test("extremely expensive hashes do not block logins after their callers disconnect", async () => {
  const hasher = createHasher(4);
  const hash = await hasher.hash("password");
  const expensiveHash = `$2a$31$${hash.slice(7)}`;
  let isWaiting = true;
  const guesses = Array.from({ length: 8 }, (_, index) =>
    hasher.matches(`guess ${String(index)}`, expensiveHash, () => isWaiting),
  );
  const login = hasher.matches("password", hash, alwaysWaiting);
  isWaiting = false;
  const results = await Promise.allSettled(guesses);
  expect(results.map(({ status }) => status)).toEqual(guesses.map(() => "rejected"));
  expect(await login).toBe(true);
});

test("ignores a result that arrives while its worker thread is being terminated", async () => {
  const hasher = createHasher(4);
  const hash = await hasher.hash("password");
  await new Promise(setImmediate);
  let isWaiting = true;
  const abandoned = hasher.matches("password", hash, () => isWaiting);
  isWaiting = false;
  // The worker responds while this thread is blocked. Afterward, timers run before messages are delivered.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1100);
  await expect(abandoned).rejects.toMatchObject({ fault: "canceled" });
  expect(await hasher.matches("password", hash, alwaysWaiting)).toBe(true);
});
