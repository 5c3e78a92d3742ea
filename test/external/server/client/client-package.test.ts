import { spawn } from "node:child_process";
import { copyFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { secretData } from "#/operator/certificates/secret-data.ts";
import { KeySpace } from "#/server/client/key-space.ts";
import { readChartExample } from "#/tools/demo/manifests.ts";
import { mountedSecret } from "#/test/support/kubernetes/mounted-secret.ts";
import { clientWith, securedMember } from "#/test/support/members/secured-member.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { InstalledPackage } from "./installed-package.ts";

let installed: InstalledPackage;

beforeAll(() => {
  installed = InstalledPackage.make();
  return () => installed.remove();
});

/**
 * Extracts the TypeScript examples from a Markdown text. Examples marked `no-run` cannot run in the test environment,
 * so they are only type-checked.
 */
function extractExamples(markdown: string): readonly { readonly isRun: boolean; readonly text: string }[] {
  return [...markdown.matchAll(/^```ts( no-run)?\n(.*?)^```$/gms)].map(([, noRunMarker, text = ""]) => ({
    isRun: noRunMarker === undefined,
    text,
  }));
}

const DOCUMENTS = ["server/client/README.md", "docs/client.md"];
const EXAMPLES = DOCUMENTS.flatMap((path) => extractExamples(readFileSync(join(repositoryRoot, path), "utf8")));

test("the package has the standard npm files and contains no tests, TypeScript sources or server code", () => {
  expect(installed.manifest).toMatchObject({ name: "@kvorum/client", license: "Apache-2.0", type: "module" });
  expect(installed.files).toEqual(expect.arrayContaining(["README.md", "LICENSE", "index.js", "index.d.ts"]));
  const unexpectedFiles = installed.files.filter(
    (path) => /\.test\.|(^|\/)(raft|mvcc|node|cli)\//.test(path) || /[^d]\.ts$/.test(path),
  );
  expect(unexpectedFiles).toEqual([]);
});

test("the examples type-check against the package's declarations", () => {
  expect(EXAMPLES.length).toBeGreaterThan(6);
  for (const [index, { text }] of EXAMPLES.entries()) installed.write(`example-${String(index)}.ts`, text);
  installed.checkTypes();
});

/**
 * The servers to run the examples against. Real etcd is included only in `npm run verify`, because it takes a minute
 * and a half.
 */
const SERVERS = process.env["KVORUM_EXAMPLES"] === "all" ? ["source", "etcd"] : ["source"];

/** The endpoints of `kvorum dev`, which the examples use. */
const DEV_ENDPOINTS = ["127.0.0.1:2379", "127.0.0.1:2389", "127.0.0.1:2399"];

test.each(SERVERS)("every example runs against %s", async (server) => {
  const cluster = await startCluster({ binary: serverBinary(server), size: 3 });
  const endpoints = cluster.endpointsFlag.split(",");
  for (const [index, { isRun, text }] of EXAMPLES.entries()) {
    if (!isRun) continue;
    const localText = text.replaceAll(
      /127\.0\.0\.1:\d+/g,
      (address) => endpoints[DEV_ENDPOINTS.indexOf(address)] ?? "",
    );
    installed.write(`run-${String(index)}.ts`, localText);
    expect([text, installed.run(`run-${String(index)}.ts`)]).toEqual([text, expect.stringMatching(/\S/)]);
  }
});

test("the chart's example writes a key using a connection Secret", async () => {
  const { endpoint, secrets } = await securedMember();
  const folder = mountedSecret({ ...secrets.Connection, ...secretData({ endpoints: endpoint }) });
  installed.write("client.mjs", readChartExample("client.mjs").replaceAll("/etc/etcd", folder));
  installed.run("client.mjs");
  expect(await new KeySpace(clientWith(endpoint, secrets.Connection), "shop/").get("open")).toMatchObject({
    text: "yes",
  });
});

test.each(["source", "etcd"])(
  "a program's watch, lease and locks survive when the %s member that it is connected to is killed",
  async (server) => {
    const cluster = await startCluster({ binary: serverBinary(server), size: 3 });
    copyFileSync(join(import.meta.dirname, "enduring-client.mjs"), join(installed.folder, "enduring-client.mjs"));
    const child = spawn(process.execPath, ["--no-warnings", join(installed.folder, "enduring-client.mjs")], {
      env: { ...process.env, ENDPOINTS: cluster.endpointsFlag },
      stdio: ["ignore", "pipe", "inherit"],
    });
    onTestFinished(() => {
      child.kill("SIGKILL");
    });
    child.stdout.setEncoding("utf8");
    let text = "";
    for await (const chunk of child.stdout as AsyncIterable<string>) {
      // The client is connected to the first endpoint.
      if (text === "") await cluster.member(0).kill();
      text += chunk;
    }
    expect(text.trim().split("\n")).toEqual([
      "ready",
      JSON.stringify({ isInOrder: true, isLeaseAlive: true, wasHeld: true, isSecondGiven: true }),
    ]);
  },
);
