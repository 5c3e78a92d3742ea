import { cpSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { secretText, type SecretData } from "#/operator/certificates/secret-data.ts";
import { peerRequest } from "#/operator/etcd/peer-request.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { mountedSecret } from "#/test/support/kubernetes/mounted-secret.ts";
import { clientWith, clusterSecrets } from "#/test/support/members/secured-member.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";

test("gRPC, the gateway, metrics and the peer port load new certificates and CAs without a restart", async () => {
  const [old, next] = [await clusterSecrets(), await clusterSecrets()];
  const folder = mountedSecret(old.Members);
  const files = { caFile: join(folder, "ca.crt"), certFile: join(folder, "tls.crt"), keyFile: join(folder, "tls.key") };
  const [port = 0] = await freePorts(1);
  const metricsUrl = `https://127.0.0.1:${String(port)}`;
  const flags = [`--listen-metrics-urls=${metricsUrl}`];
  const cluster = await startCluster({ binary: serverBinary("source"), size: 1, tls: files, flags });
  const { clientUrl, peerUrl } = cluster.member(0);
  const probeEndpoints = (secret: SecretData): Promise<readonly boolean[]> => {
    const pem = (key: string): Buffer => Buffer.from(secretText(secret, key) ?? "");
    const requestOptions = { timeoutMs: 3000, tls: { ca: pem("ca.crt"), cert: pem("tls.crt"), key: pem("tls.key") } };
    const isOk = async (url: string, extraOptions = {}) =>
      (await peerRequest(url, { ...requestOptions, ...extraOptions })).status === 200;
    const results = [
      clientWith(clientUrl, secret)
        .maintenance.status({}, { timeoutMs: 3000 })
        .then(() => true),
      isOk(`${clientUrl}/v3/kv/range`, { body: '{"key":"YQ=="}' }),
      isOk(`${metricsUrl}/health`),
      isOk(`${peerUrl}/members`),
    ];
    return Promise.all(results.map((result) => result.catch(() => false)));
  };
  expect(await probeEndpoints(old.Members)).toEqual([true, true, true, true]);
  cpSync(mountedSecret(next.Members), folder, { recursive: true });
  expect(await probeEndpoints(next.Members)).toEqual([true, true, true, true]);
  expect(await probeEndpoints(old.Members)).toEqual([false, false, false, false]);
});
