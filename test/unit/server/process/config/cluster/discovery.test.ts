import { describe, expect, test } from "vitest";
import { loadRefusal, loadValid } from "../load.ts";

const V3 = "--discovery-token t --discovery-endpoints http://a:1,http://b:2";

describe("v3 discovery", () => {
  test("uses the discovery token as the cluster token, and starts with only this member in the initial cluster", () => {
    const { discovery, initialCluster, initialClusterToken } = loadValid(`${V3} --name n`);
    expect(discovery).toMatchObject({
      kind: "v3",
      token: "t",
      endpoints: ["http://a:1", "http://b:2"],
      requestTimeoutMs: 5000,
      keepaliveTimeMs: 2000,
      keepaliveTimeoutMs: 6000,
      tls: undefined,
      user: undefined,
    });
    expect(initialCluster).toMatchObject([{ name: "n", peerUrls: [{ text: "http://localhost:2380" }] }]);
    expect(initialClusterToken).toBe("t");
  });

  test.each([
    ["--discovery-insecure-transport=false", { isVerified: true, certFile: undefined }],
    ["--discovery-insecure-skip-tls-verify", { isVerified: false }],
    ["--discovery-cert c --discovery-key k", { certFile: "c", keyFile: "k", isVerified: true }],
    ["--discovery-cacert ca", { trustedCaFile: "ca" }],
  ])("uses TLS with %s", (flags, tls) => {
    expect(loadValid(`${V3} ${flags}`).discovery).toMatchObject({ tls });
  });

  test.each([
    ["--discovery-user u:p:q", { name: "u", password: "p:q" }],
    ["--discovery-user u --discovery-password p", { name: "u", password: "p" }],
  ])("logs in with %s", (flags, user) => {
    expect(loadValid(`${V3} ${flags}`).discovery).toMatchObject({ user });
  });
});

describe("v2 discovery", () => {
  const URL = "http://a:1/v2/keys/t";

  test("uses the whole URL as the cluster token, and starts with only this member in the initial cluster", () => {
    const { discovery, initialCluster, initialClusterToken } = loadValid(`--discovery ${URL} --name n`);
    expect(discovery).toEqual({ kind: "v2", url: URL, proxy: undefined });
    expect(initialCluster).toMatchObject([{ name: "n", peerUrls: [{ text: "http://localhost:2380" }] }]);
    expect(initialClusterToken).toBe(URL);
  });

  test("accepts a proxy, which is ignored without --discovery", () => {
    expect(loadValid(`--discovery ${URL} --discovery-proxy p:3128`).discovery).toMatchObject({ proxy: "p:3128" });
    expect(loadValid("--discovery-proxy p:3128").discovery).toBeUndefined();
  });
});

describe("DNS discovery", () => {
  test("uses the given domain and service name, and keeps the default cluster token", () => {
    expect(loadValid("--discovery-srv example.org --discovery-srv-name blue").discovery).toEqual({
      kind: "dns",
      domain: "example.org",
      serviceName: "blue",
    });
    expect(loadValid("--discovery-srv example.org").initialClusterToken).toBe("etcd-cluster");
  });
});

const MULTIPLE_FLAGS_ERROR =
  "multiple discovery or bootstrap flags are set. " +
  'Choose one of "initial-cluster", "discovery", "discovery-endpoints" or "discovery-srv"';

test.each([
  [`${V3} --initial-cluster default=http://localhost:2380`, MULTIPLE_FLAGS_ERROR],
  [`${V3} --discovery-srv example.org`, MULTIPLE_FLAGS_ERROR],
  [`${V3} --discovery http://a:1/t`, MULTIPLE_FLAGS_ERROR],
  ["--discovery http://a:1/t --initial-cluster default=http://localhost:2380", MULTIPLE_FLAGS_ERROR],
  ["--discovery http://a:1/t --discovery-srv example.org", MULTIPLE_FLAGS_ERROR],
  ["--discovery http://a:1/t --discovery-token t", "both --discovery-token and --discovery-endpoints must be set"],
  ["--discovery-token t", "both --discovery-token and --discovery-endpoints must be set"],
  ["--discovery-endpoints http://a:1", "both --discovery-token and --discovery-endpoints must be set"],
  ["--discovery-token t --discovery-endpoints a,", "--discovery-endpoints must not contain empty endpoints"],
  [
    `${V3} --discovery-user u`,
    "--discovery-user has no password: write it as name:password or set --discovery-password",
  ],
  [`${V3} --discovery-cert c`, "KeyFile and CertFile must both be present[key: , cert: c]"],
  [`${V3} --discovery-proxy http://p`, /^both v2 discovery settings/],
])("%s is refused", (line, message) => {
  const refusal = loadRefusal(line);
  expect(refusal.exitCode).toBe(1);
  if (typeof message === "string") expect(refusal.message).toBe(message);
  else expect(refusal.message).toMatch(message);
});
