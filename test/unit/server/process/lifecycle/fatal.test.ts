import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { connect, type ClientHttp2Stream } from "node:http2";
import { join } from "node:path";
import { onTestFinished, expect, test } from "vitest";

interface FailingServer {
  readonly port: number;
  readonly process: ChildProcess;
  /** Returns the log so far. Callers must poll, because a log line may arrive after the response. */
  readonly log: () => string;
}

async function start(): Promise<FailingServer> {
  const args = ["--no-warnings", join(import.meta.dirname, "failing-server.ts")];
  const server = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "pipe"] });
  onTestFinished(() => void server.kill());
  let log = "";
  server.stderr.on("data", (chunk: Buffer) => (log += chunk.toString()));
  const [line] = (await once(server.stdout, "data")) as [Buffer];
  return { port: Number(line.toString()), process: server, log: () => log };
}

async function post({ port }: FailingServer, path: string): Promise<string> {
  try {
    const response = await fetch(`http://127.0.0.1:${String(port)}${path}`, { method: "POST", body: "a" });
    return `${String(response.status)} ${await response.text()}`.trim();
  } catch {
    return "disconnected";
  }
}

const FAILED = "500 Internal Server Error";

test("a failure in any work that a request starts fails only that request, and is logged and counted", async () => {
  const server = await start();
  const cases = [
    ["/at-once", FAILED],
    ["/rejected", FAILED],
    ["/timer", FAILED],
    ["/next-turn", FAILED],
    ["/nobody-awaits", FAILED],
    ["/body", FAILED],
    ["/microtask", FAILED],
    ["/after-the-head", "disconnected"],
    ["/socket", "disconnected"],
  ] as const;
  const responses: unknown[] = [];
  for (const [path] of cases) responses.push([path, await post(server, path)]);
  expect(responses).toEqual(cases);
  expect(await post(server, "/bugs")).toBe(`200 ${String(cases.length)}`);
  for (const [path] of cases.slice(0, 8)) await expect.poll(server.log).toContain(`"work":"POST ${path}"`);
  await expect.poll(server.log).toContain("failing-server.ts");
});

test("a failure in the member's shared work exits the process, even if a request triggered it", async () => {
  const server = await start();
  const exited = once(server.process, "exit");
  expect(await post(server, "/member")).toBe("disconnected");
  expect(await exited).toEqual([1, null]);
});

test("a call that fails after its handler has returned does not affect other calls on its connection", async () => {
  const server = await start();
  const session = connect(`http://127.0.0.1:${String(server.port)}`);
  onTestFinished(() => session.destroy());
  const call = (method: string): ClientHttp2Stream =>
    session.request({
      ":method": "POST",
      ":path": `/grpc.health.v1.Health/${method}`,
      "content-type": "application/grpc",
    });
  const watch = call("Watch");
  watch.end(Buffer.alloc(5));
  await once(watch, "data");
  const check = call("Check");
  check.end(Buffer.alloc(5));
  const [headers] = (await once(check, "response")) as [Record<string, string>];
  expect([headers["grpc-status"], headers["grpc-message"]]).toEqual(["13", "internal error"]);
  expect([watch.closed, watch.aborted, session.closed]).toEqual([false, false, false]);
  await expect.poll(server.log).toContain('"work":"/grpc.health.v1.Health/Check"');
});
