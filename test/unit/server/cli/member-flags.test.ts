import { describe, expect, test } from "vitest";
import { memberConfig, podPeerUrl, type PodSettings } from "#/server/cli/member-flags.ts";

const POD_SETTINGS: PodSettings = {
  clusterUid: "uid",
  podName: "x-0",
  peerHostSuffix: "x-peers.ns.svc",
  dataDir: "/var/lib/kvorum",
  clientPort: 2379,
  peerPort: 2380,
  metricsPort: 2381,
  listenHost: "0.0.0.0",
  tls: "off",
  tlsFolder: "/tls",
};

const urlStrings = (urls: readonly { readonly text: string }[]): readonly string[] => urls.map(({ text }) => text);

describe("a member's configuration", () => {
  test("is derived from its pod's settings", () => {
    const { config } = memberConfig(POD_SETTINGS, []);
    expect(config.name).toBe("x-0");
    expect(config.dataDir).toBe("/var/lib/kvorum");
    expect(config.initialClusterToken).toBe("uid");
    expect(urlStrings(config.initialAdvertisePeerUrls)).toEqual(["http://x-0.x-peers.ns.svc:2380"]);
    expect(urlStrings(config.advertiseClientUrls)).toEqual(["http://x-0.x-peers.ns.svc:2379"]);
    expect(urlStrings(config.listenPeerUrls)).toEqual(["http://0.0.0.0:2380"]);
    expect(urlStrings(config.listenClientUrls)).toEqual(["http://0.0.0.0:2379"]);
    expect(urlStrings(config.listenMetricsUrls)).toEqual(["http://0.0.0.0:2381"]);
    expect(podPeerUrl(POD_SETTINGS)).toBe("http://x-0.x-peers.ns.svc:2380");
  });

  test("accepts both plaintext and TLS when TLS is optional, and only TLS when it is required", () => {
    const files = { certFile: "/tls/tls.crt", keyFile: "/tls/tls.key", trustedCaFile: "/tls/ca.crt" };
    const optional = memberConfig({ ...POD_SETTINGS, tls: "optional" }, []).config;
    expect(urlStrings(optional.listenClientUrls)).toEqual(["http://0.0.0.0:2379", "https://0.0.0.0:2379"]);
    expect(urlStrings(optional.advertiseClientUrls)).toEqual(["http://x-0.x-peers.ns.svc:2379"]);
    expect(urlStrings(optional.listenPeerUrls)).toEqual(["http://0.0.0.0:2380", "https://0.0.0.0:2380"]);
    for (const port of [optional.clientTls, optional.peerTls]) {
      expect(port).toMatchObject({ ...files, clientCertAuth: true });
    }
    const required = memberConfig({ ...POD_SETTINGS, tls: "required" }, []).config;
    expect(urlStrings(required.listenClientUrls)).toEqual(["https://0.0.0.0:2379"]);
    expect(urlStrings(required.advertiseClientUrls)).toEqual(["https://x-0.x-peers.ns.svc:2379"]);
    expect(urlStrings(required.listenMetricsUrls)).toEqual(["http://0.0.0.0:2381"]);
    expect(urlStrings(required.listenPeerUrls)).toEqual(["https://0.0.0.0:2380"]);
    expect(required.peerTls.checksCallerAddress).toBe(false);
    for (const port of [required.clientTls, required.peerTls]) {
      expect(port).toMatchObject({ ...files, clientCertAuth: true });
    }
  });

  test("listens on IPv6 addresses and on other ports", () => {
    const { config } = memberConfig(
      { ...POD_SETTINGS, listenHost: "::", clientPort: 1, peerPort: 2, metricsPort: 0 },
      [],
    );
    expect(urlStrings(config.listenPeerUrls)).toEqual(["http://[::]:2"]);
    expect(urlStrings(config.advertiseClientUrls)).toEqual(["http://x-0.x-peers.ns.svc:1"]);
    expect(config.listenMetricsUrls).toEqual([]);
  });

  test("listens on all addresses if no listen host is set", () => {
    const { config } = memberConfig({ ...POD_SETTINGS, listenHost: undefined }, []);
    expect(["http://[::]:2380", "http://0.0.0.0:2380"]).toContain(urlStrings(config.listenPeerUrls)[0]);
  });

  test("accepts the user's flags, and returns their warnings", () => {
    const { config, warnings } = memberConfig(POD_SETTINGS, ["--quota-backend-bytes=123", "--max-wals", "7"]);
    expect(config.quotaBackendBytes).toBe(123);
    expect(warnings.some(({ message }) => message.includes("max-wals"))).toBe(true);
  });

  test("is not read from the environment", () => {
    process.env["ETCD_QUOTA_BACKEND_BYTES"] = "5";
    expect(memberConfig(POD_SETTINGS, []).config.quotaBackendBytes).toBe(0);
    delete process.env["ETCD_QUOTA_BACKEND_BYTES"];
  });

  test.each([
    ["name", "y"],
    ["data-dir", "/tmp"],
    ["wal-dir", "/tmp"],
    ["initial-cluster", "y=http://y:1"],
    ["initial-cluster-state", "existing"],
    ["initial-cluster-token", "t"],
    ["initial-advertise-peer-urls", "http://y:1"],
    ["advertise-client-urls", "http://y:1"],
    ["listen-peer-urls", "http://127.0.0.1:1"],
    ["listen-client-urls", "http://127.0.0.1:1"],
    ["listen-client-http-urls", "http://127.0.0.1:1"],
    ["listen-metrics-urls", "http://127.0.0.1:1"],
    ["config-file", "/etc/etcd.yaml"],
    ["discovery-srv", "example.com"],
    ["force-new-cluster", "true"],
    ["convert-etcd-data", "true"],
    ["check-data-dir", "true"],
    ["version", "true"],
  ])("does not let the user set --%s", (name, value) => {
    expect(() => memberConfig(POD_SETTINGS, [`--${name}=${value}`])).toThrow(
      `--${name} cannot be set on a member that the operator manages`,
    );
  });

  test.each([
    ["an unknown flag", ["--no-such-flag"], "flag provided but not defined: -no-such-flag"],
    ["a bad value", ["--heartbeat-interval=often"], "invalid value"],
    ["inconsistent settings", ["--heartbeat-interval=1000"], "should be at least as 5 times"],
    ["a positional argument", ["serve"], `"serve" is not a valid flag`],
    ["--help", ["--help"], "etcd --help"],
  ])("refuses %s", (_label, flags, expectedMessage) => {
    expect(() => memberConfig(POD_SETTINGS, flags)).toThrow(expectedMessage);
  });
});
