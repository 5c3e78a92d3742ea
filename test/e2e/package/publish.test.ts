import { execFile } from "node:child_process";
import { appendFileSync, cpSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { KVORUM_VERSION } from "#/server/lib/base/versions.ts";
import { kubernetesBinary } from "#/tools/kubernetes/binaries.ts";
import { down, kubeconfigPath, kubectlPath, up } from "#/tools/kubernetes/cluster.ts";
import { machinePid } from "#/tools/kubernetes/machine.ts";
import { requireDebianProgram } from "#/tools/kubernetes/packages.ts";
import { cosignBinary } from "#/tools/programs/cosign-binary.ts";
import { hostArchitecture } from "#/tools/release/architecture.ts";
import { kubeadmTag } from "#/tools/release/kubeadm-image.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { manualPages } from "#/test/support/docs/manual.ts";
import { forAll } from "#/test/support/harness/lifetime.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { userEnvironment } from "#/test/support/members/installed-kvorum.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { inNetworkOf, ONLY_LOOPBACK, startRegistry } from "#/test/support/network/loopback-registry.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";

/**
 * These tests build a release, publish it with the workflow's script, and follow the manual with nothing but its files.
 * cosign signs with a throwaway key, in a network namespace that has only the registry. Run them as root, with `npm run
 * verify -- release`.
 */
vi.setConfig({ hookTimeout: 3_600_000, testTimeout: 1_800_000 });

const LOGIN = { user: "publisher", password: "a password" };
/** Makes two key pairs, and a configuration that names none of Sigstore's services. */
const MAKE_KEYS = `for name in ours other; do cosign generate-key-pair --output-key-prefix "$KEYS/$name"; done
  cosign signing-config create --out "$KEYS/no-services.json"
  cosign trusted-root create --out "$KEYS/no-roots.json"`;
const PUBLISH = `"$CHECKOUT/tools/release/publish.sh" --key "$KEYS/ours.key" \\
  --signing-config "$KEYS/no-services.json" --trusted-root "$KEYS/no-roots.json"`;

const release = forAll(async () => {
  requireDebianProgram("skopeo");
  const [folder, keys, storage] = [tempFolder(), tempFolder(), tempFolder()];
  const address = `127.0.0.1:${String((await freePorts(1))[0])}`;
  const ca = await TestCA.make(keys, "private");
  const [files, prefix, image] = [join(folder, "release"), join(folder, "npm"), `${address}/owner/name`];
  const flags = [`--image=${image}`, `--architectures=${hostArchitecture}`, "--base=local", `--out=${files}`];
  await promisify(execFile)(process.execPath, ["tools/release.ts", "--repository=owner/name", ...flags]);
  const programs = [join(prefix, "bin"), ...[kubectlPath, kubernetesBinary("helm"), cosignBinary()].map(dirname)];
  const env = {
    ...userEnvironment(...programs),
    VERSION: KVORUM_VERSION,
    IMAGE: image,
    CHARTS: `${image}/charts`,
    CHART: `${image}/charts/kvorum`,
    CHECKOUT: repositoryRoot,
    KEYS: keys,
    COSIGN_PASSWORD: "",
    SSL_CERT_FILE: ca.caFile,
    KUBECONFIG: kubeconfigPath,
    npm_config_prefix: prefix,
  };
  return { files, env, registry: { address, storage, tls: await ca.issue("registry", ["127.0.0.1"]) } };
});

beforeAll(async () => {
  const { files, registry } = release();
  await using publisher = await startRegistry({ ...registry, login: LOGIN, wrapper: ONLY_LOOPBACK });
  const login = `export REGISTRY_USER='${LOGIN.user}' REGISTRY_PASSWORD='${LOGIN.password}'`;
  await bash([MAKE_KEYS, login, PUBLISH], files, inNetworkOf(publisher.pid));
});

test("the release has the files that the manual lists", () => {
  const { spans } = manualPages().find(({ path }) => path === "docs/internals/releasing.md");
  const names = readdirSync(release().files).map((name) =>
    name
      .replace(KVORUM_VERSION, "VERSION")
      .replace(`-${hostArchitecture}`, "-ARCH")
      .replace(/^etcd-3.*VERSION/, "etcd-TAG"),
  );
  expect(new Set(names)).toEqual(
    new Set(spans.filter((span) => /^(?:kvorum-\S*VERSION|etcd-TAG|swap-etcd|NOTES|SHA256SUMS)/.test(span))),
  );
});

test.each(["3.6", "3.7"] as const)("the image for kubeadm runs as root in mode %s", async (mode) => {
  const archive = `oci-archive:etcd-${kubeadmTag(mode, KVORUM_VERSION)}.oci.tar`;
  const { config } = JSON.parse(await bash([`skopeo inspect --config ${archive}`], release().files));
  expect(config).toMatchObject({ User: "0:0", Env: expect.arrayContaining([`ETCD_COMPATIBILITY=${mode}`]) });
});

test("the manual's commands verify the checksums, the image and the chart", async () => {
  const output = await verify(download());
  expect(output).toContain(`kvorum-npm-${KVORUM_VERSION}.tgz: OK`);
  expect(output.match(/"docker-manifest-digest":"sha256:/g)).toHaveLength(2);
});

test("they fail for another signer", async () => {
  await expect(verify(download(), "other")).rejects.toThrow(/failed to verify|could not verify/);
});

test.each([
  ["SHA256SUMS", /failed to verify|could not verify/],
  [`kvorum-npm-${KVORUM_VERSION}.tgz`, /did NOT match/],
])("they fail if %s has changed", async (name, message) => {
  const folder = download();
  appendFileSync(join(folder, name), "\n");
  await expect(verify(folder)).rejects.toThrow(message);
});

test.each(["IMAGE", "CHART"])("they fail if the %s has no signature", async (name) => {
  const copy = `skopeo copy --all "docker://$${name}:$VERSION" "docker://$${name}-copy:$VERSION"; ${name}+=-copy`;
  await expect(verify(download(), "ours", copy)).rejects.toThrow("no signatures found");
});

test("the chart and the plugin install, and they create and back up a cluster", async () => {
  const { registry } = release();
  // An earlier suite may have left its Kubernetes running, with an operator in it.
  await down();
  onTestFinished(() => down(), 300_000);
  await up();
  // Helm and the node each have a loopback of their own. containerd speaks plain HTTP to that address.
  await using registries = new AsyncDisposableStack();
  registries.use(await startRegistry(registry));
  registries.use(await startRegistry({ ...registry, tls: undefined, wrapper: inNetworkOf(machinePid()!) }));
  const output = await bash(
    [
      commands("docs/operator/install.md", "oci://$CHART"),
      'test "$(command -v kubectl-kvorum)" = "$npm_config_prefix/bin/kubectl-kvorum"',
      commands("docs/quickstart.md", "kind: EtcdCluster"),
      "kubectl exec example-0 -- etcdctl put greeting hello",
      commands("docs/quickstart.md", "kubectl kvorum backup"),
      `kubectl get pod example-0 --output='jsonpath={.status.containerStatuses[0].imageID}'`,
    ],
    download(),
  );
  expect(output).toContain("3 of 3 healthy");
  expect(output).toContain("verified revision 2");
  const [, digest] = /"docker-manifest-digest":"(.+?)"/.exec(await verify(download()))!;
  expect(output.split("\n").at(-1)).toBe(`${release().env.IMAGE}@${digest}`);
});

/** Returns a folder with the files that the manual downloads. */
function download(): string {
  const folder = tempFolder();
  for (const name of readdirSync(release().files).filter((file) => /^(?:SHA256SUMS|kvorum-npm-)/.test(file)))
    cpSync(join(release().files, name), join(folder, name));
  return folder;
}

async function verify(folder: string, key = "ours", preparation = ""): Promise<string> {
  await using registry = await startRegistry({ ...release().registry, wrapper: ONLY_LOOPBACK });
  const signer = `SIGNER=(--key "$KEYS/${key}.pub" --trusted-root "$KEYS/no-roots.json" --insecure-ignore-tlog)`;
  const lines = [preparation, signer, commands("docs/operator/install.md", "cosign verify-blob")];
  return await bash(lines, folder, inNetworkOf(registry.pid));
}

/** Returns the first block of a page that contains the text. */
function commands(page: string, part: string): string {
  const { blocks } = manualPages().find(({ path }) => path === page);
  return blocks.find(({ text }) => text.includes(part)).text;
}

async function bash(lines: readonly string[], cwd: string, wrapper: readonly string[] = []): Promise<string> {
  const [program, ...args] = [...wrapper, "bash", "--norc", "-euc", lines.join("\n")];
  return (await promisify(execFile)(program, args, { cwd, env: release().env })).stdout;
}
