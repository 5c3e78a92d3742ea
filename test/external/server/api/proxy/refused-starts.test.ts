import { expect, test } from "vitest";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { runToExit } from "#/test/support/members/running-proxy.ts";

const GATEWAY = ["gateway", "start"] as const;
const PROXY = ["grpc-proxy", "start"] as const;

/** Adapts etcd's usage text, because Kvorum's proxy sends keepalive pings by default. */
const withPings = (text: string): string => text.replace("(default 0, disable).", "(0 to disable). (default 10s)");

/** Removes the flags that only Kvorum's gateway has from its usage text. */
const withoutOwnFlags = (text: string): string => text.replaceAll(/^ +--(silence-timeout|endpoints-file) .*\n/gm, "");

test.each([
  [["gateway"]],
  [["gateway", "--help"]],
  [["gateway", "stop"]],
  [["grpc-proxy"]],
  [[...GATEWAY, "--help"]],
  [[...PROXY, "--help"]],
  [["grpc-proxy", "--listen-addr=127.0.0.1:1", "start", "--help"]],
  [[...GATEWAY, "--foo"]],
  [[...PROXY, "-x"]],
  [[...GATEWAY, "--retry-delay"]],
  [[...GATEWAY, "--endpoints=127.0.0.1"]],
  [[...GATEWAY, "--listen-addr=nowhere"]],
  [[...GATEWAY, "--listen-addr=no.such.host.invalid:1"]],
  [[...GATEWAY, "--endpoints=no.such.host.invalid:1"]],
  [[...GATEWAY, "--endpoints=127.0.0.1:7777", "--listen-addr=127.0.0.1:7777"]],
  [[...PROXY, "--resolver-prefix=p"]],
  [[...PROXY, "--resolver-ttl=5"]],
  [[...PROXY, "--resolver-prefix=p", "--resolver-ttl=5", "--advertise-client-url="]],
  [[...PROXY, "--auto-tls", "--self-signed-cert-validity=0"]],
  [[...PROXY, "--tls-min-version=TLS1.0"]],
  [[...PROXY, "--tls-max-version=x"]],
  [[...PROXY, "--tls-min-version=TLS1.3", "--tls-max-version=TLS1.2"]],
  [[...PROXY, "--tls-min-version=TLS1.3", "--listen-cipher-suites=TLS_AES_128_GCM_SHA256"]],
])("%j exits with the same status and output as etcd", (args) => {
  const { stdout, stderr, ...expected } = runToExit("etcd", ...args);
  const actual = runToExit("kvorum", ...args);
  expect({ ...actual, stdout: withoutOwnFlags(actual.stdout), stderr: withoutOwnFlags(actual.stderr) }).toEqual({
    ...expected,
    stdout: withPings(stdout),
    stderr: withPings(stderr),
  });
});

test.each([
  [["--silence-timeout=1999ms"], "--silence-timeout must be 0 or at least 2s"],
  [["--silence-timeout=-2s"], "--silence-timeout must be 0 or at least 2s"],
  [["--endpoints-file=/nonexistent"], "cannot read --endpoints-file /nonexistent: ENOENT"],
  [["--endpoints-file=/dev/null"], "no endpoints found in /dev/null"],
  [["--endpoints-file=/dev/null", "--discovery-srv=x.invalid"], "cannot be used together"],
  [["--silence-timeout=2s", "--endpoints=localhost:7777", "--listen-addr=127.0.0.1:7777"], "should not resolve to"],
])("the gateway refuses %j", (flags, message) => {
  const { status, stdout, stderr } = runToExit("kvorum", ...GATEWAY, ...flags);
  expect([status, stdout + stderr]).toEqual([1, expect.stringContaining(message)]);
});

test("the proxy refuses to start if its client certificate has a common name, because every client would act as that user", async () => {
  const ca = await TestCA.make(tempFolder(), "authority");
  const { certFile, keyFile } = await ca.issue("named", ["127.0.0.1"]);
  const args = [...PROXY, "--listen-addr=127.0.0.1:0", `--cert=${certFile}`, `--key=${keyFile}`];
  const outcomes = [runToExit("kvorum", ...args), runToExit("etcd", ...args)];
  for (const { status, stderr } of outcomes) {
    expect([status, stderr.trim()]).toEqual([1, expect.stringContaining("cert has non empty Common Name (")]);
  }
  expect(outcomes[0]!.stderr).toBe(outcomes[1]!.stderr);
});
