import { readdirSync } from "node:fs";
import { getPriority } from "node:os";
import { expect, test } from "vitest";
import { WorkerPasswordHasher } from "#/server/security/credentials/password-hasher.ts";

// At a lower priority, a login takes seconds on a busy host. test/bench/server/api/latency/login-time.ts compares the login time
// with etcd's.
test("passwords are hashed at the priority of the process", async () => {
  const hasher = new WorkerPasswordHasher(4);
  await hasher.hash("secret");
  const priorities = readdirSync("/proc/self/task").map((thread) => getPriority(Number(thread)));
  await hasher.stop();
  expect(new Set(priorities)).toEqual(new Set([getPriority()]));
});
