import { describe, expect, test } from "vitest";
import { loadRefusal, loadValid, loadWarnings } from "./load.ts";

const urlStrings = (urls: readonly { readonly text: string }[]): readonly string[] => urls.map((url) => url.text);

describe("a configuration", () => {
  test("has etcd's defaults when no flags are set", () => {
    expect(loadValid("")).toMatchObject({
      name: "default",
      dataDir: "default.etcd",
      walDir: undefined,
      snapshotCount: 10_000,
      snapshotCatchupEntries: 5000,
      heartbeatIntervalMs: 100,
      electionTimeoutMs: 1000,
      preVote: true,
      listenClientUrls: [{ scheme: "http", host: "localhost", port: 2379, text: "http://localhost:2379" }],
      listenPeerUrls: [{ scheme: "http", host: "localhost", port: 2380, text: "http://localhost:2380" }],
      listenClientHttpUrls: [],
      listenMetricsUrls: [],
      initialCluster: [{ name: "default", peerUrls: [{ text: "http://localhost:2380" }] }],
      initialClusterState: "new",
      initialClusterToken: "etcd-cluster",
      strictReconfigCheck: true,
      quotaBackendBytes: 0,
      maxTxnOps: 128,
      maxRequestBytes: 1_572_864,
      maxConcurrentStreams: 4_294_967_295,
      autoCompaction: { mode: "off" },
      compactionBatchLimit: 1000,
      compactionSleepIntervalMs: 10,
      watchProgressNotifyIntervalMs: 600_000,
      metrics: "basic",
      logLevel: "info",
      logOutputs: ["stderr"],
      featureGates: { TxnModeWriteWithSharedBuffer: true, InitialCorruptCheck: false },
    });
  });

  test("is frozen", () => {
    const config = loadValid("");
    for (const part of [
      config,
      config.clientTls,
      config.featureGates,
      config.initialCluster,
      config.listenClientUrls,
    ]) {
      expect(Object.isFrozen(part)).toBe(true);
    }
  });

  test("accepts the flags that kubeadm passes to a member", () => {
    const config = loadValid(
      "--name=node1 --data-dir=/var/lib/etcd --advertise-client-urls=https://10.0.0.1:2379 " +
        "--listen-client-urls=https://127.0.0.1:2379,https://10.0.0.1:2379 --listen-peer-urls=https://10.0.0.1:2380 " +
        "--initial-advertise-peer-urls=https://10.0.0.1:2380 --initial-cluster=node1=https://10.0.0.1:2380 " +
        "--cert-file=/s.crt --key-file=/s.key --trusted-ca-file=/ca.crt --client-cert-auth=true " +
        "--peer-cert-file=/p.crt --peer-key-file=/p.key --peer-trusted-ca-file=/ca.crt --peer-client-cert-auth=true " +
        "--snapshot-count=10000 --listen-metrics-urls=http://127.0.0.1:2381 " +
        "--feature-gates=InitialCorruptCheck=true --watch-progress-notify-interval=5s",
    );
    expect(config).toMatchObject({
      name: "node1",
      watchProgressNotifyIntervalMs: 5000,
      featureGates: { InitialCorruptCheck: true },
      clientTls: { certFile: "/s.crt", clientCertAuth: true },
      listenMetricsUrls: [{ scheme: "http", port: 2381 }],
    });
  });

  test("accepts the flags that kube-apiserver's tests pass to a member", () => {
    const config = loadValid(
      "--data-dir /d --listen-client-urls unix:///tmp/x/etcd.sock --advertise-client-urls http://127.0.0.111:0 " +
        "--listen-peer-urls http://127.0.0.1:0 -log-level warn --quota-backend-bytes 8589934592",
    );
    expect(config.listenClientUrls).toEqual([
      { scheme: "unix", path: "/tmp/x/etcd.sock", text: "unix:///tmp/x/etcd.sock" },
    ]);
    expect(config).toMatchObject({ logLevel: "warn", quotaBackendBytes: 8_589_934_592, listenPeerUrls: [{ port: 0 }] });
  });

  test("sorts URLs and removes duplicates", () => {
    const line = "--listen-peer-urls=http://[::1]:2,http://127.0.0.1:1,http://[::1]:2";
    expect(loadValid(line).listenPeerUrls).toMatchObject([
      { host: "127.0.0.1", port: 1 },
      { host: "::1", port: 2 },
    ]);
  });

  test("derives a one-member initial cluster from --name", () => {
    expect(loadValid("--name a").initialCluster).toMatchObject([
      { name: "a", peerUrls: [{ text: "http://localhost:2380" }] },
    ]);
  });

  test("reads an initial cluster whose members have several URLs", () => {
    const { initialCluster } = loadValid("--name n --initial-cluster n=http://b:1,m=http://c:1,n=http://a:1");
    expect(initialCluster.map(({ name, peerUrls }) => [name, urlStrings(peerUrls)])).toEqual([
      ["n", ["http://a:1", "http://b:1"]],
      ["m", ["http://c:1"]],
    ]);
  });

  test("advertises the machine's address if it listens on all addresses and no advertise URL is set", () => {
    const line = "--name a --listen-peer-urls http://0.0.0.0:7380";
    const config = loadValid(line, { defaultHost: "10.0.0.9" });
    expect(urlStrings(config.initialAdvertisePeerUrls)).toEqual(["http://10.0.0.9:7380"]);
    expect(config.initialCluster).toMatchObject([{ name: "a", peerUrls: [{ text: "http://10.0.0.9:7380" }] }]);
    expect(urlStrings(loadValid(line).initialAdvertisePeerUrls)).toEqual(["http://localhost:2380"]);
  });

  test.each([
    ["--auto-compaction-retention=0", { mode: "off" }],
    ["--auto-compaction-retention=2", { mode: "periodic", retentionMs: 7_200_000 }],
    ["--auto-compaction-retention=5m", { mode: "periodic", retentionMs: 300_000 }],
    ["--auto-compaction-mode=revision --auto-compaction-retention=500", { mode: "revision", retentionRevisions: 500 }],
    ["--auto-compaction-mode=revision", { mode: "off" }],
  ])("parses the auto-compaction flags %s", (line, autoCompaction) => {
    expect(loadValid(line).autoCompaction).toEqual(autoCompaction);
  });

  test.each([
    [
      "--listen-client-urls http://foo:1 --advertise-client-urls http://foo:1",
      "expected IP in URL for binding (http://foo:1)",
    ],
    ["--listen-peer-urls http://:1", "expected IP in URL for binding (http://:1)"],
    ["--listen-metrics-urls http://1.2.3.256:1", "expected IP in URL for binding (http://1.2.3.256:1)"],
    [
      "--listen-client-urls http://127.0.0.1:1",
      "--advertise-client-urls is required when --listen-client-urls is set explicitly",
    ],
    [
      "--advertise-client-urls http://:1",
      '--advertise-client-urls "http://:1" must be "host:port" (unexpected empty host (http://:1))',
    ],
    [
      "--advertise-client-urls unix:///x",
      '--advertise-client-urls "unix:///x" must be "host:port" (missing port in address)',
    ],
    ["--heartbeat-interval 0", "--heartbeat-interval must be >0 (set to 0ms)"],
    ["--enable-distributed-tracing --distributed-tracing-sampling-rate=-1", "tracing sampling rate must be positive"],
    [
      "--enable-distributed-tracing --distributed-tracing-sampling-rate=1000001",
      "tracing sampling rate must be less than 1000000",
    ],
    [
      "--enable-distributed-tracing --distributed-tracing-address=http://a:1",
      '--distributed-tracing-address must be "host:port", not "http://a:1"',
    ],
    ["--election-timeout 0", "--election-timeout must be >0 (set to 0ms)"],
    [
      "--heartbeat-interval 201",
      "--election-timeout[1000ms] should be at least as 5 times as --heartbeat-interval[201ms]",
    ],
    ["--election-timeout 50001", "--election-timeout[50001ms] is too long, and should be set less than 50000ms"],
    ["--auto-compaction-mode x", 'unknown auto-compaction-mode "x"'],
    ["--auto-compaction-mode=", "undefined auto-compaction-mode"],
    ["--auto-compaction-retention x", 'error parsing CompactionRetention: time: invalid duration "x"'],
    ["--initial-cluster foo", "error setting up initial cluster: URL scheme must be http, https, unix, or unixs: "],
    [
      "--feature-gates LeaseCheckpointPersist=true",
      "enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint",
    ],
    ["--logger capnslog", "--logger=capnslog is removed in v3.5"],
    ["--log-level loud", 'unrecognized level: "loud"'],
    ["--log-outputs default,stderr", 'multi logoutput for "default" is not supported yet'],
    ["--cert-file c", "KeyFile and CertFile must both be present[key: , cert: c]"],
    [
      "--listen-client-urls https://127.0.0.1:1 --advertise-client-urls https://127.0.0.1:1",
      "TLS key/cert (--cert-file, --key-file) must be provided for client url https://127.0.0.1:1 with HTTPS scheme",
    ],
    [
      "--listen-metrics-urls https://127.0.0.1:1",
      "client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url",
    ],
    ["--discovery-fallback proxy", `v2 proxy is deprecated, and --discovery-fallback can't be configured as "proxy"`],
  ])("is refused with exit code 1: %s", (line, message) => {
    expect(loadRefusal(line)).toEqual({ exitCode: 1, message });
  });

  test.each([
    ["--cert-file c --key-file k", "scheme is http or unix while key and cert files are present"],
    ["--cert-file c --key-file k --auto-tls", "ignoring client auto TLS since certs given"],
    ["--client-cert-auth", "scheme is http or unix while --client-cert-auth is enabled"],
    ["--name default", "the member has the default name"],
    ["--name a", "'data-dir' was empty; using default | a.etcd"],
    ["--max-wals 7", "--max-wals is accepted and has no effect"],
    ["--max-snapshots 5", "--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8."],
    ["--v2-deprecation write-only", "--v2-deprecation is deprecated and scheduled for removal in v3.8."],
  ])("produces a warning for %s", (line, message) => {
    expect(loadWarnings(line)).toEqual(expect.arrayContaining([expect.stringContaining(message)]));
  });

  test("produces no warning for common, valid settings", () => {
    expect(loadWarnings("--name a --data-dir d --max-wals 5 --enable-grpc-gateway=false")).toEqual([]);
  });
});

const warningsBySource = (value: string) => [
  loadWarnings(`--name a --data-dir d --max-wals=${value}`),
  loadWarnings("--name a --data-dir d", { env: { ETCD_MAX_WALS: value } }),
  loadWarnings("--config-file /etcd.yml", { files: { "/etcd.yml": `name: a\ndata-dir: d\nmax-wals: ${value}\n` } }),
];

describe("an ignored flag", () => {
  test("logs one warning when a flag, the environment or a file changes it", () => {
    const oneWarning = [expect.stringContaining("--max-wals is accepted and has no effect")];
    expect(warningsBySource("2")).toEqual([oneWarning, oneWarning, oneWarning]);
  });

  test("logs nothing when it has its default", () => {
    expect(warningsBySource("5")).toEqual([[], [], []]);
  });
});

describe("a deprecated flag name", () => {
  test("sets the flag that replaced it, with a warning", () => {
    expect(loadValid("--experimental-watch-progress-notify-interval 5s").watchProgressNotifyIntervalMs).toBe(5000);
    expect(loadWarnings("--name a --data-dir d --experimental-snapshot-catchup-entries 9")).toEqual([
      "--experimental-snapshot-catchup-entries is deprecated in v3.6 and will be decommissioned in v3.7. " +
        "Use '--snapshot-catchup-entries' instead.",
    ]);
  });

  test("enables the feature gate that replaced it", () => {
    const line = "--experimental-initial-corrupt-check=true --feature-gates=CompactHashCheck=true";
    expect(loadValid(line).featureGates).toMatchObject({ InitialCorruptCheck: true, CompactHashCheck: true });
  });

  test.each([
    [
      "--experimental-compaction-batch-limit 1 --compaction-batch-limit 1",
      "cannot set --experimental-compaction-batch-limit and --compaction-batch-limit at the same time, please use --compaction-batch-limit only",
    ],
    [
      "--experimental-warning-unary-request-duration 1s --warning-unary-request-duration 1s",
      "both --experimental-warning-unary-request-duration and --warning-unary-request-duration flags are set. Use only --warning-unary-request-duration",
    ],
    [
      "--experimental-initial-corrupt-check=true --feature-gates=InitialCorruptCheck=false",
      "cannot specify both flags: --experimental-initial-corrupt-check=true and --feature-gates=InitialCorruptCheck=false at the same time, please just use --feature-gates=InitialCorruptCheck=false",
    ],
  ])("cannot be combined with its replacement: %s", (line, message) => {
    expect(loadRefusal(line)).toEqual({ exitCode: 1, message });
  });
});

test("the emergency and startup tuning options are off unless their flags are set", () => {
  const line =
    "--force-new-cluster --unsafe-no-fsync --experimental-bootstrap-defrag-threshold-megabytes=3 --socket-reuse-port";
  const { forceNewCluster, unsafeNoFsync, bootstrapDefragThresholdMegabytes, listenPeerUrls } = loadValid(line);
  expect([forceNewCluster, unsafeNoFsync, bootstrapDefragThresholdMegabytes]).toEqual([true, true, 3]);
  expect(listenPeerUrls).toMatchObject([{ host: "localhost", reusePort: true }]);
  const { listenPeerUrls: defaultPeerUrls, ...defaults } = loadValid("");
  expect(defaults).toMatchObject({
    forceNewCluster: false,
    unsafeNoFsync: false,
    bootstrapDefragThresholdMegabytes: 0,
  });
  expect(defaultPeerUrls[0]).not.toHaveProperty("reusePort");
});

describe("TLS", () => {
  const suite = "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256";

  test("accepts Go's cipher suite and version names, and separate CRLs and allowed names for clients and peers", () => {
    const line =
      `--cipher-suites=${suite},TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305 --tls-max-version=TLS1.2 ` +
      "--client-crl-file=c --peer-crl-file=p --client-cert-allowed-hostname=a,b --peer-cert-allowed-cn=n";
    const shared = {
      ciphers: ["ECDHE-RSA-AES128-GCM-SHA256", "ECDHE-ECDSA-CHACHA20-POLY1305"],
      minVersion: "TLSv1.2",
      maxVersion: "TLSv1.2",
    };
    expect(loadValid(line)).toMatchObject({
      clientTls: { ...shared, crlFile: "c", allowedHostnames: ["a", "b"], checksCallerAddress: false },
      peerTls: { ...shared, crlFile: "p", allowedCommonNames: ["n"], checksCallerAddress: true },
    });
    expect(loadValid("--experimental-peer-skip-client-san-verification").peerTls.checksCallerAddress).toBe(false);
  });

  test.each([
    ["--cipher-suites=TLS_MAGIC", 'unexpected TLS cipher suite "TLS_MAGIC"'],
    ["--cipher-suites=toString", 'unexpected TLS cipher suite "toString"'],
    ["--tls-min-version=TLS1.1", 'unexpected TLS version "TLS1.1" (must be one of: TLS1.2, TLS1.3)'],
    ["--tls-max-version=x", 'unexpected TLS version "x" (must be one of: TLS1.2, TLS1.3)'],
    ["--tls-min-version=TLS1.3 --tls-max-version=TLS1.2", "min version (TLS1.3) is greater than max version (TLS1.2)"],
    [
      `--tls-min-version=TLS1.3 --cipher-suites=${suite}`,
      "cipher suites cannot be configured when only TLS1.3 is enabled",
    ],
    [
      "--peer-auto-tls --peer-cert-allowed-cn=a,b --peer-cert-allowed-hostname=c",
      'AllowedCNs and AllowedHostnames are mutually exclusive (cns=["a" "b"], hostnames=["c"])',
    ],
  ])("rejects %s with etcd's message", (line, message) => {
    expect(loadRefusal(line)).toEqual({ exitCode: 1, message });
  });
});
