import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { inClusterConnection } from "#/operator/cli/in-cluster-connection.ts";
import { podKind } from "#/operator/kube/kinds.ts";
import { KubeClient } from "#/operator/kube/kube-client.ts";
import { KubeHarness } from "#/test/support/fake-kube/kube-harness.ts";

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "kvorum-service-account-"));
  for (const [file, text] of [
    ["namespace", "kvorum-system\n"],
    ["token", "one\n"],
    ["ca.crt", "CA"],
  ] as const) {
    writeFileSync(join(folder, file), text);
  }
});
afterEach(() => {
  vi.restoreAllMocks();
  rmSync(folder, { recursive: true });
});

const inPod = { KUBERNETES_SERVICE_HOST: "10.96.0.1", KUBERNETES_SERVICE_PORT: "443" };

test.each([
  ["10.96.0.1", "https://10.96.0.1:443"],
  ["fd00::1", "https://[fd00::1]:443"],
])(
  "in a pod, the API server host %s gives the URL %s, and the service account's credentials are used",
  async (host, server) => {
    const connection = await inClusterConnection({ ...inPod, KUBERNETES_SERVICE_HOST: host }, folder);
    expect(connection).toMatchObject({ server, namespace: "kvorum-system" });
    expect(await connection!.credentials()).toEqual({ headers: { Authorization: "Bearer one" }, tls: { ca: "CA" } });
  },
);

test("returns no connection outside a pod", async () => {
  expect(await inClusterConnection({}, folder)).toBeUndefined();
});

test("rereads the token every minute, and keeps the old one if the read fails", async () => {
  const connection = await inClusterConnection(inPod, folder);
  const token = async () => (await connection!.credentials()).headers["Authorization"];
  const now = vi.spyOn(performance, "now").mockReturnValue(0);
  expect(await token()).toBe("Bearer one");
  writeFileSync(join(folder, "token"), "two");
  now.mockReturnValue(59_999);
  expect(await token()).toBe("Bearer one");
  now.mockReturnValue(60_000);
  expect(await token()).toBe("Bearer two");
  rmSync(join(folder, "token"));
  now.mockReturnValue(120_000);
  expect(await token()).toBe("Bearer two");
});

test("rereads the token at once after the API server has refused it", async () => {
  const harness = await KubeHarness.start();
  onTestFinished(() => harness.stop());
  const connection = { ...(await inClusterConnection(inPod, folder))!, server: harness.kube.url };
  const client = new KubeClient({ connection, clock: harness.clock, random: Math.random, userAgent: "test" });
  onTestFinished(() => client.close());
  await connection.credentials();
  writeFileSync(join(folder, "token"), "two");
  harness.kube.fail(({ headers }) =>
    headers.authorization === "Bearer two" ? undefined : { kind: "status", code: 401 },
  );
  await expect(client.list(podKind, {})).rejects.toMatchObject({ fault: { kind: "Unauthorized" } });
  expect(await client.list(podKind, {})).toMatchObject({ items: [] });
});

test("a missing token produces an error that names the fix", async () => {
  rmSync(join(folder, "token"));
  const connection = await inClusterConnection(inPod, folder);
  await expect(connection!.credentials()).rejects.toThrow(
    /token cannot be read: enable automountServiceAccountToken for the pod/,
  );
  writeFileSync(join(folder, "token"), "late");
  expect(await connection!.credentials()).toMatchObject({ headers: { Authorization: "Bearer late" } });
});
