import { execFileSync, spawn, type StdioOptions } from "node:child_process";
import { once } from "node:events";
import { closeSync, constants, existsSync, openSync, readFileSync } from "node:fs";
import { Socket } from "node:net";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { describe, expect, onTestFinished, test } from "vitest";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { createServer } from "#/test/support/members/start-members.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

type Command = (output: string) => string[];

function start([program = "", ...args]: string[], stdio: StdioOptions) {
  const child = spawn(program, args, { stdio });
  onTestFinished(() => void child.kill("SIGKILL"));
  return { child, exited: once(child, "exit") };
}

function namedPipe(): string {
  const path = join(tempFolder(), "pipe");
  execFileSync("mkfifo", [path]);
  return path;
}

const openReader = (path: string) => openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
const readerOf = (fd: number): Readable => new Socket({ fd, writable: false });

function onPipe(command: Command, stream: "stdout" | "stderr") {
  const path = namedPipe();
  const [reader, writer] = [openReader(path), openSync(path, "w")];
  const started = start(command(stream), ["ignore", writer, writer]);
  closeSync(writer);
  return { ...started, read: () => text(readerOf(reader)) };
}

/** Each starts a command on an output that nothing reads until `read` is called. */
const STALLED = {
  "standard error as a pipe": (command: Command) => onPipe(command, "stderr"),
  "standard output as a pipe": (command: Command) => onPipe(command, "stdout"),
  // Node's "pipe" is a Unix socket, as journald's stream is.
  "a socket"(command: Command) {
    const started = start(command("stderr"), ["ignore", "ignore", "pipe"]);
    return { ...started, read: () => text(started.child.stderr!) };
  },
  "a stopped terminal"(command: Command) {
    const line = `read line; exec ${command("stderr")
      .map((word) => `'${word}'`)
      .join(" ")}`;
    const started = start(["script", "--quiet", "--return", "--echo=never", "-c", line, "/dev/null"], "pipe");
    // Ctrl-S stops the output, and Ctrl-Q continues it.
    started.child.stdin!.write("\x13\n");
    const read = () => {
      started.child.stdin!.write("\x11");
      return text(started.child.stdout!);
    };
    return { ...started, read };
  },
  "a named pipe without a reader"(command: Command) {
    const path = namedPipe();
    return { ...start(command(path), "ignore"), read: () => text(readerOf(openReader(path))) };
  },
};

function flood(count: number, ending: "crash" | "wait") {
  const pidFile = join(tempFolder(), "pid");
  const program = [process.execPath, "--no-warnings", join(import.meta.dirname, "log-flood.ts")];
  return {
    command: (output: string) => [...program, output, String(count), pidFile, ending],
    hasLogged: () =>
      waitUntil(
        "the program has logged",
        () => (existsSync(pidFile) && Number(readFileSync(pidFile, "utf8"))) || undefined,
      ),
  };
}

const parseLines = (log: string) =>
  log
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line));
const numbers = (from: number, to: number) => Array.from({ length: to - from }, (_, index) => String(from + index));

describe.each(Object.entries(STALLED))("%s", (_, startStalled) => {
  test("delays neither the event loop nor a stop", async () => {
    const { command, hasLogged } = flood(5000, "wait");
    const { exited } = startStalled(command);
    process.kill(await hasLogged(), "SIGTERM");
    expect([
      [null, "SIGTERM"],
      [143, null],
    ]).toContainEqual(await exited);
  });

  test("gets every line in order if its reader is only late for the stop", async () => {
    const { command, hasLogged } = flood(1000, "wait");
    const { read } = startStalled(command);
    process.kill(await hasLogged(), "SIGTERM");
    expect(parseLines(await read()).map(({ msg }) => msg)).toEqual([...numbers(0, 1000), "stopped"]);
  });

  test("gets the number of the dropped lines in their place, and the last line of a crash", async () => {
    const { command, hasLogged } = flood(5000, "crash");
    const { read } = startStalled(command);
    await hasLogged();
    const lines = parseLines(await read());
    expect(lines.pop()).toMatchObject({ level: "error", error: "the last words" });
    expect(lines.some(({ count }) => count > 0)).toBe(true);
    let next = 0;
    for (const { msg, count } of lines) {
      if (count === undefined) expect(msg).toBe(String(next));
      next += count ?? 1;
    }
    expect(next).toBe(5000);
  });
});

test.each(["a closed reader", "a full disk", "a log file on a full disk"])("%s ends no process", async (kind) => {
  const { command, hasLogged } = flood(5000, "wait");
  const full = openSync("/dev/full", "a");
  const output = kind === "a log file on a full disk" ? "/dev/full" : "stderr";
  const { child, exited } = start(command(output), ["ignore", "ignore", kind === "a full disk" ? full : "pipe"]);
  closeSync(full);
  child.stderr?.destroy();
  process.kill(await hasLogged(), "SIGTERM");
  expect(await exited).toEqual([null, "SIGTERM"]);
});

test("the log does not make a pipe non-blocking for the processes that share it", async () => {
  const { command, hasLogged } = flood(5000, "wait");
  onPipe(command, "stdout");
  const flags = /^flags:\s+(\d+)/m.exec(readFileSync(`/proc/${await hasLogged()}/fdinfo/1`, "utf8"))![1]!;
  expect(Number.parseInt(flags, 8) & constants.O_NONBLOCK).toBe(0);
});

test("a member whose log nothing reads serves writes and probes, counts the dropped lines, and stops", async () => {
  const pipe = namedPipe();
  const reader = openReader(pipe);
  onTestFinished(() => closeSync(reader));
  const server = ["sh", "-c", 'exec "$@" 2> "$0"', pipe, ...serverBinary("source").command];
  const flags = ["--warning-apply-duration=1ns", "--warning-unary-request-duration=1ns"];
  const member = await createServer(server, tempFolder(), flags);
  member.start();
  const get = (path: string) => fetch(member.clientUrl + path, { signal: AbortSignal.timeout(10_000) });
  await waitUntil("the member is ready", async () => (await get("/readyz")).ok);
  await waitUntil(
    "lines are dropped",
    async () => {
      await Promise.all(Array.from({ length: 20 }, () => member.client.put("k".repeat(1000), "")));
      return /^kvorum_log_dropped_lines_total [1-9]/m.test(await (await get("/metrics")).text());
    },
    { everyMs: 200 },
  );
  expect((await get("/livez")).status).toBe(200);
  await member.stop();
  expect(member.exit).toBe("SIGTERM");
});
