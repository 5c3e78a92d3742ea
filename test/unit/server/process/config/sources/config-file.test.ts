import { describe, expect, test } from "vitest";
import { fileText } from "#/server/process/config/sources/file-text.ts";
import { loadRefusal, loadValid, loadWarnings } from "../load.ts";

/** Reproduces the quirks of the sample file that etcd ships: empty keys, removed keys, and TLS settings without TLS. */
const SAMPLE_FILE = `
name: default
data-dir:
cors:
discovery:
discovery-fallback: proxy
initial-cluster:
strict-reconfig-check: false
enable-pprof: true
proxy: "off"
listen-client-urls: http://localhost:2379
client-transport-security:
  cert-file:
  client-cert-auth: false
peer-transport-security:
log-level: debug
log-outputs: [stderr]
force-new-cluster: false
auto-compaction-retention: "1"
cipher-suites: [TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384]
tls-max-version: TLS1.3
`;

function withFile(text: string) {
  return { files: { "/etcd.yml": text } };
}

describe("the configuration file", () => {
  test("may have the quirks of etcd's sample file", () => {
    const options = withFile(SAMPLE_FILE);
    expect(loadValid("--config-file /etcd.yml", options)).toMatchObject({
      name: "default",
      dataDir: "default.etcd",
      strictReconfigCheck: false,
      logLevel: "debug",
      logOutputs: ["stderr"],
      autoCompaction: { mode: "periodic", retentionMs: 3_600_000 },
    });
    expect(loadWarnings("--config-file /etcd.yml", options)).toEqual(
      expect.arrayContaining(["unrecognized key in the configuration file | /etcd.yml | proxy"]),
    );
  });

  test("causes the other flags and the environment to be ignored", () => {
    const options = { ...withFile("name: from-file"), env: { ETCD_NAME: "c", ETCD_ODD: "d" } };
    expect(loadValid("--name from-flag --config-file /etcd.yml --data-dir x", options)).toMatchObject({
      name: "from-file",
      dataDir: "from-file.etcd",
    });
  });

  test("can be selected with ETCD_CONFIG_FILE", () => {
    expect(loadValid("", { ...withFile("name: a"), env: { ETCD_CONFIG_FILE: "/etcd.yml" } }).name).toBe("a");
  });

  test("may be JSON", () => {
    expect(loadValid("--config-file /etcd.yml", withFile('{"name": "a", "snapshot-count": 5}'))).toMatchObject({
      name: "a",
      snapshotCount: 5,
    });
  });

  test("configures client and peer TLS in separate sections", () => {
    const text = `
listen-client-urls: https://127.0.0.1:1
client-transport-security: {cert-file: c, key-file: k, trusted-ca-file: t, client-cert-auth: true}
peer-transport-security: {cert-file: pc, key-file: pk, auto-tls: false}
`;
    expect(loadValid("--config-file /etcd.yml", withFile(text))).toMatchObject({
      clientTls: { certFile: "c", keyFile: "k", trustedCaFile: "t", clientCertAuth: true },
      peerTls: { certFile: "pc", keyFile: "pk", clientCertAuth: false },
    });
  });

  test("configures v3 discovery with etcd's keys", () => {
    const text = `
discovery-config:
  token: abc
  client:
    endpoints: [http://a:1, http://b:2]
    request-timeout: 7000000000
    dial-timeout: 1000000000
    keepalive-time: 3000000000
    keepalive-timeout: 4000000000
    max-request-bytes: 5
    secure: {cert: c, key: k, cacert: t, server-name: s, insecure-transport: false, insecure-skip-tls-verify: true}
    auth: {username: root, password: secret}
`;
    const { discovery, initialClusterToken } = loadValid("--config-file /etcd.yml", withFile(text));
    expect(initialClusterToken).toBe("abc");
    expect(discovery).toEqual({
      kind: "v3",
      token: "abc",
      endpoints: ["http://a:1", "http://b:2"],
      requestTimeoutMs: 7000,
      keepaliveTimeMs: 3000,
      keepaliveTimeoutMs: 4000,
      tls: { certFile: "c", keyFile: "k", trustedCaFile: "t", isVerified: false },
      user: { name: "root", password: "secret" },
    });
  });

  test("may leave parts of v3 discovery empty", () => {
    const text = "discovery-config: {token: abc, client: {endpoints: [http://a:1], secure: , auth: {username: }}}";
    expect(loadValid("--config-file /etcd.yml", withFile(text)).discovery).toMatchObject({
      tls: undefined,
      user: undefined,
    });
  });

  test("may set the discovery service's server-name, which is ignored with a warning", () => {
    const text = "discovery-config: {token: abc, client: {endpoints: [a:1], secure: {server-name: s}}}";
    const options = withFile(text);
    expect(loadValid("--config-file /etcd.yml", options).discovery).toMatchObject({ tls: undefined });
    expect(loadWarnings("--config-file /etcd.yml", options)).toContain(
      "discovery-config.client.secure.server-name is accepted and has no effect | /etcd.yml | " +
        "As in etcd, the discovery service's certificate must be valid for the endpoint's host.",
    );
  });

  test("configures v2 discovery with the flags' names", () => {
    const text = "discovery: http://a:1/t\ndiscovery-proxy: http://p:1\ndiscovery-fallback: proxy";
    const { discovery } = loadValid("--config-file /etcd.yml", withFile(text));
    expect(discovery).toEqual({ kind: "v2", url: "http://a:1/t", proxy: "http://p:1" });
  });

  test("ignores v3 discovery keys outside their section, as etcd does", () => {
    const options = withFile("discovery-token: abc\ndiscovery-endpoints: [http://a:1]");
    expect(loadValid("--config-file /etcd.yml", options).discovery).toBeUndefined();
    expect(loadWarnings("--config-file /etcd.yml", options)).toEqual(
      expect.arrayContaining([
        "unrecognized key in the configuration file | /etcd.yml | discovery-token",
        "unrecognized key in the configuration file | /etcd.yml | discovery-endpoints",
      ]),
    );
  });

  test.each([
    ["grpc-keepalive-timeout: 5000000000", 5000],
    ["grpc-keepalive-timeout: 7s", 7000],
  ])("reads a bare number for a duration as nanoseconds: %s", (text, ms) => {
    expect(loadValid("--config-file /etcd.yml", withFile(text)).grpcKeepaliveTimeoutMs).toBe(ms);
  });

  test("may set listen URLs without advertise URLs, unlike flags", () => {
    const { advertiseClientUrls } = loadValid(
      "--config-file /etcd.yml",
      withFile("listen-client-urls: http://127.0.0.1:1"),
    );
    expect(advertiseClientUrls).toMatchObject([{ text: "http://localhost:2379" }]);
  });

  test.each([
    ["heartbeat-interval: x", "invalid value for heartbeat-interval in /etcd.yml: parse error"],
    [
      "initial-cluster-state: New",
      'invalid value for initial-cluster-state in /etcd.yml: it must be "new" or "existing"',
    ],
    ["name: {a: b}", "invalid value for name in /etcd.yml: the value has the wrong type"],
    ["data-dir: a\nData-Dir: b", "data-dir and Data-Dir are the same key"],
    ["name: a\n---\ndata-dir: d", 'settings after a second "---"'],
    ["d\0a\0", "save it as UTF-8"],
    ["- a", "cannot read the configuration file /etcd.yml: the file must contain a mapping of keys to values"],
    ["peer-transport-security: 3", "invalid peer-transport-security"],
    [
      "client-transport-security: {allowed-cn: [a]}",
      "unknown setting client-transport-security.allowed-cn in /etcd.yml: remove it or correct its name",
    ],
    [
      "discovery-config: {endpoints: [a]}",
      "unknown setting discovery-config.endpoints in /etcd.yml: remove it or correct its name",
    ],
    ["discovery-config: 3", "invalid discovery-config"],
    ["discovery-config: {client: {secure: [a]}}", "invalid discovery-config.client.secure"],
    ["discovery-config: {token: a}", "both --discovery-token and --discovery-endpoints must be set"],
    [
      "discovery-config: {secure: {cert: a}}",
      "unknown setting discovery-config.secure in /etcd.yml: remove it or correct its name",
    ],
    ["name: [", /^cannot read the configuration file \/etcd.yml: /],
  ])("is refused if it contains %s", (text, message) => {
    const refusal = loadRefusal("--config-file /etcd.yml", withFile(text));
    expect(refusal.exitCode).toBe(1);
    expect(refusal.message).toMatch(message);
  });

  test.each([
    ["strict-reconfig-check: no", { strictReconfigCheck: false }],
    ["pre-vote: Off", { preVote: false }],
    ["force-new-cluster: yes", { forceNewCluster: true }],
    ["log-level: INFO", { logLevel: "info" }],
    ["log-level: Warning", { logLevel: "warn" }],
    ["snapshot-count: 10_000", { snapshotCount: 10_000 }],
    ["snapshot-count: 010", { snapshotCount: 8 }],
    ["quota-backend-bytes: 8.589934592e+09", { quotaBackendBytes: 8_589_934_592 }],
    ["initial-cluster-token: 12345678901234567890", { initialClusterToken: "12345678901234567890" }],
    ["data-dir: 2024-01-02", { dataDir: "2024-01-02" }],
    ["grpc-keepalive-timeout: 7_000_000_000", { grpcKeepaliveTimeoutMs: 7000 }],
    ["data-dir: 12:30", { dataDir: "12:30" }],
    ["data-dir: no", { dataDir: "no" }],
    ["Data-Dir: d", { dataDir: "d" }],
    ['{"NAME": "a"}', { dataDir: "a.etcd" }],
    ["Peer-Transport-Security: {Cert-File: c, KEY-FILE: k}", { peerTls: { certFile: "c", keyFile: "k" } }],
    ["data-dir: a\ndata-dir: d", { dataDir: "d" }],
    ["base: &base {data-dir: d}\n<<: *base", { dataDir: "d" }],
    ["---\ndata-dir: d\n---\n", { dataDir: "d" }],
    ["\uFEFFdata-dir: d\r\nname: a\r\n", { dataDir: "d", name: "a" }],
    ["# comment\rdata-dir: d\r", { dataDir: "d" }],
  ])("may contain %j", (text, config) => {
    expect(loadValid("--config-file /etcd.yml", withFile(text))).toMatchObject(config);
  });

  test("is refused in a legacy encoding, because a path in it would name another file", () => {
    expect(() => fileText(Buffer.from("data-dir: café", "latin1"))).toThrow("save it as UTF-8");
  });

  test("may be UTF-16 with a byte-order mark", () => {
    const bytes = Buffer.from("\uFEFFdata-dir: dé", "utf16le");
    expect([fileText(bytes), fileText(Buffer.from(bytes).swap16())]).toEqual(["data-dir: dé", "data-dir: dé"]);
  });

  test("is refused if it does not exist", () => {
    expect(loadRefusal("--config-file /none")).toEqual({
      exitCode: 1,
      message: "cannot read the configuration file /none: ENOENT: no such file or directory, open '/none'",
    });
  });
});
