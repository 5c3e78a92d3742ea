import { execFile, execFileSync } from "node:child_process";
import { readFileSync, renameSync } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";

test("a member with I/O threads serves gRPC and HTTP under mutual TLS, reports each thread, and exits cleanly", async () => {
  const ca = await TestCA.make(tempFolder(), "ca");
  const tls = { caFile: ca.caFile, ...(await ca.issue("root", ["127.0.0.1", "localhost"])) };
  const cluster = await startCluster({ binary: serverBinary("kvorum"), size: 1, tls, flags: ["--io-threads=2"] });
  const member = cluster.member(0);
  const curl = async (path, ...args) => {
    const files = ["--cacert", tls.caFile, "--cert", tls.certFile, "--key", tls.keyFile];
    const options = { maxBuffer: 1 << 24 };
    return (await promisify(execFile)("curl", ["-sS", ...files, ...args, member.clientUrl + path], options)).stdout;
  };

  const value = "x".repeat(1024 * 1024);
  await member.client.put("k", value);
  for (const version of ["--http1.1", "--http2"]) {
    const { kvs } = JSON.parse(await curl("/v3/kv/range", version, "--data", `{"key":"${btoa("k")}"}`));
    expect(atob(kvs[0].value) === value).toBe(true);
  }

  const busy = (await curl("/metrics")).matchAll(/^kvorum_thread_busy_seconds_total\{thread="(.+)"\} (.+)$/gm);
  expect(Array.from(busy, ([, thread, seconds]) => [thread, Number(seconds) > 0])).toEqual([
    ["main", true],
    ["io-0", true],
    ["io-1", true],
  ]);

  await member.stop();
  // Like etcd, a member that has shut down raises the signal again.
  expect(member.exit).toBe("SIGTERM");
});

test("the probes fail while an I/O thread is stuck in a read, but not for a short one", async () => {
  const folder = tempFolder();
  const ca = await TestCA.make(folder, "ca");
  const tls = { caFile: ca.caFile, ...(await ca.issue("root", ["127.0.0.1", "localhost"])) };
  const crlFile = join(folder, "crl");
  await ca.revoke(crlFile, [await ca.issue("revoked", [])]);
  const crl = readFileSync(crlFile);
  const probes = `http://127.0.0.1:${String((await freePorts(1))[0])}`;
  const flags = [`--client-crl-file=${crlFile}`, `--listen-metrics-urls=${probes}`, "--io-threads=2"];
  const cluster = await startCluster({ binary: serverBinary("kvorum"), size: 1, tls, flags });
  const probe = async (path: string) => {
    const response = await fetch(probes + path);
    return { status: response.status, text: await response.text() };
  };
  /** Makes a new connection's thread read the list from a FIFO. Returns the function that lets the read finish. */
  const blockRead = async (): Promise<() => Promise<void>> => {
    execFileSync("mkfifo", [`${crlFile}.new`]);
    renameSync(`${crlFile}.new`, crlFile);
    const files = ["--cacert", tls.caFile, "--cert", tls.certFile, "--key", tls.keyFile];
    const request = promisify(execFile)("curl", ["-sSf", ...files, `${cluster.member(0).clientUrl}/version`]);
    // This returns when the thread has opened the FIFO.
    const fifo = await open(crlFile, "w");
    return async () => {
      await fifo.write(crl);
      await fifo.close();
      await request;
    };
  };

  const endShortRead = await blockRead();
  const duringShortRead = probe("/livez");
  await sleep(500);
  await endShortRead();
  expect(await duringShortRead).toEqual({ status: 200, text: "ok\n" });

  const endLongRead = await blockRead();
  for (const path of ["/livez", "/readyz", "/health"])
    expect(await probe(path)).toEqual({ status: 503, text: expect.stringMatching(/the I.O thread io-\d is stuck/) });
  await endLongRead();
  await expect
    .poll(() => probe("/livez?verbose"))
    .toMatchObject({ status: 200, text: expect.stringContaining("io_threads ok") });
});
