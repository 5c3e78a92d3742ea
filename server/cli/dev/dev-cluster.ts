import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { KeySpace } from "../../client/key-space.ts";
import { isUnderNohup } from "../../process/lifecycle/signals.ts";
import { withClient } from "../client/with-client.ts";
import { CommandError } from "../command-error.ts";
import { commandForUser } from "../own-command.ts";
import { DevMember, type MemberAddress } from "./dev-member.ts";
import { DEV_FOLDER_PREFIX } from "./exit-with-parent.ts";
import { inheritedVariables } from "./inherited-variables.ts";

/** The difference between the client ports of consecutive members. */
const PORT_STEP = 10;

/** The options of `kvorum dev`. */
export interface DevOptions {
  readonly memberCount: number;
  readonly firstPort: number;
  /** Whether to write and read a key through each member and then stop (--check). */
  readonly isSmokeTest: boolean;
}

/**
 * Runs a throwaway local cluster until a signal arrives, all members have exited, or the smoke test has finished. The
 * data is removed when this process exits.
 */
export async function runDevCluster({ memberCount, firstPort, isSmokeTest }: DevOptions): Promise<void> {
  const ports = Array.from({ length: memberCount }, (_, index) => firstPort + PORT_STEP * index);
  for (const port of ports.flatMap((clientPort) => [clientPort, clientPort + 1])) await requireFreePort(port);
  const addresses = ports.map((port, index): MemberAddress => ({
    name: `m${String(index + 1)}`,
    clientUrl: loopbackUrl(port),
    peerUrl: loopbackUrl(port + 1),
  }));
  // The handlers stay installed, because npm forwards Ctrl-C and a second signal can arrive during cleanup.
  const signalReceived = new Promise<void>((resolve) => {
    for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => resolve());
    process.on("SIGHUP", () => isUnderNohup() || resolve());
  });
  const { inherited, ignored } = inheritedVariables(process.env);
  if (ignored.length > 0) process.stderr.write(`Warning: kvorum dev ignores ${ignored.join(", ")}\n`);
  const folder = mkdtempSync(join(tmpdir(), DEV_FOLDER_PREFIX));
  const members = addresses.map((address) => new DevMember(address, addresses, folder, inherited));
  const stopping = new AbortController();
  const cleanUp = (): void => {
    for (const member of members) member.kill();
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  };
  // Clean up in an exit handler, because the process exits without running `finally` if standard output is closed.
  process.on("exit", cleanUp);
  try {
    await Promise.race([signalReceived, serve(members, folder, isSmokeTest, stopping.signal)]);
  } finally {
    stopping.abort();
    for (const member of members) member.kill();
    await Promise.allSettled(members.map(({ exited }) => exited));
  }
}

async function serve(
  members: readonly DevMember[],
  folder: string,
  isSmokeTest: boolean,
  stopping: AbortSignal,
): Promise<void> {
  const startMs = performance.now();
  await Promise.all(members.map((member) => member.waitUntilReady()));
  const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
  const subject = members.length === 1 ? "1 member is" : `${String(members.length)} members are`;
  print(`${subject} ready after ${seconds} s, logs and data in ${folder}`);
  if (isSmokeTest) return checkMembers(members);
  printNextSteps(members.map(({ address }) => address.clientUrl));
  await Promise.all(
    members.map(async ({ address, exited, logPath }) => {
      await exited;
      if (!stopping.aborted) print(`${address.name} exited: see ${logPath}`);
    }),
  );
  throw new CommandError("all members have exited");
}

function printNextSteps(endpoints: readonly string[]): void {
  const kvorum = commandForUser();
  print(`
Try these in another terminal:
  export ETCDCTL_ENDPOINTS=${endpoints.join(",")}
  ${kvorum} put greeting hello
  ${kvorum} get greeting
  ${kvorum} status
Ctrl-C stops the cluster and removes its data.`);
}

async function checkMembers(members: readonly DevMember[]): Promise<void> {
  for (const { name, clientUrl } of members.map(({ address }) => address)) {
    await withClient({ endpoints: [clientUrl] }, async (connection) => {
      const keys = new KeySpace(connection);
      await keys.put("check", name);
      if ((await keys.get("check"))?.text !== name)
        throw new CommandError(`${name} did not return the value that it stored`);
    });
    print(`${name} at ${clientUrl} wrote and read a key`);
  }
  print("1 passed, 0 failed");
}

/**
 * Throws if the port is in use. Without this check, another server on the port would respond to the readiness probe and
 * receive the user's writes.
 */
async function requireFreePort(port: number): Promise<void> {
  const server = createServer().listen(port, "127.0.0.1");
  try {
    await once(server, "listening");
  } catch (error) {
    const cause =
      (error as NodeJS.ErrnoException).code === "EADDRINUSE" ? "another program uses it" : (error as Error).message;
    throw new CommandError(`cannot listen on port ${String(port)}: ${cause}. Choose other ports with --port.`);
  }
  await once(server.close(), "close");
}

function loopbackUrl(port: number): string {
  return `http://127.0.0.1:${String(port)}`;
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}
