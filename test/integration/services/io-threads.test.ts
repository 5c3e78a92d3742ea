import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { tempFolder } from "../../support/harness/temp-folder.ts";
import { Cluster } from "../../support/members/cluster.ts";
import { serverBinary } from "../../support/members/server-binary.ts";
import { TestCA } from "../../support/tls/certificates.ts";

const withThreads = () => ["env", "ETCD_IO_THREADS=2"];

test("a member with I/O threads serves gRPC and HTTP under mutual TLS, reports each thread, and exits cleanly", async () => {
  const ca = await TestCA.make(tempFolder(), "ca");
  const tls = { caFile: ca.caFile, ...(await ca.issue("root", ["127.0.0.1", "localhost"])) };
  const cluster = await Cluster.create({ binary: serverBinary("kvorum"), size: 1, tls, wrapper: withThreads });
  onTestFinished(() => cluster.destroy());
  await cluster.start();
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
