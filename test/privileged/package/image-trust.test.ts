import { execFileSync } from "node:child_process";
import { hash, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { dirname, join } from "node:path";
import { expect, test, vi } from "vitest";
import { pemCertificates } from "#/server/security/x509/pem-certificates.ts";
import { writeImageContext } from "#/tools/demo/image-context.ts";
import { baseImage } from "#/tools/kubernetes/base-image.ts";
import { buildah } from "#/tools/kubernetes/buildah.ts";
import { withFileLock } from "#/tools/kubernetes/file-lock.ts";
import { buildDockerfile } from "#/tools/kubernetes/image.ts";
import { BASE_IMAGE_PACKAGES, requirePackages } from "#/tools/kubernetes/packages.ts";
import { atEnd, forAll } from "#/test/support/harness/lifetime.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";

/** These tests build images, so they need root. Run them with `npm run verify -- image-trust`. */
vi.setConfig({ hookTimeout: 1_200_000, testTimeout: 1_200_000 });

/** The first file in which Go programs look for the system's CAs. */
const CA_BUNDLE = "/etc/ssl/certs/ca-certificates.crt";

const base = forAll(() => {
  requirePackages(BASE_IMAGE_PACKAGES);
  return withFileLock("images", () => baseImage(console.log));
});

test("the build installs from an npm registry with a private CA only if it gets --secret id=ca", async () => {
  const ca = await TestCA.make(tempFolder(), "private");
  const context = await contextWithPackagesFromLoopback(ca);
  const build = (...flags: string[]) =>
    withFileLock("images", () =>
      buildah("bud", "--pull-never", "--target=build", `--build-arg=BASE=${base()}`, ...flags, context),
    );
  const npmrc = `--secret=id=npmrc,src=${join(context, "npmrc")}`;
  await expect(build(npmrc)).rejects.toThrow("UNABLE_TO_VERIFY_LEAF_SIGNATURE");
  expect(await build(npmrc, `--secret=id=ca,src=${ca.caFile}`)).toContain("installed: library tool");
});

test("the build refuses a base whose env lacks -S, because the image could not start", async () => {
  const [busyBase, context] = ["localhost/kvorum-busybox-env:test", tempFolder()];
  writeFileSync(join(context, "env"), '#!/bin/sh\necho "env: unrecognized option: S" >&2; exit 1\n', { mode: 0o755 });
  writeFileSync(join(context, "Dockerfile"), `FROM ${base()}\nCOPY env /usr/bin/env\n`);
  await withFileLock("images", async () => {
    await buildah("bud", "--pull-never", `--tag=${busyBase}`, context);
    const building = buildDockerfile(writeImageContext(), tempFolder(), [`--build-arg=BASE=${busyBase}`]);
    await expect(building).rejects.toThrow("the base image's /usr/bin/env lacks -S");
  });
});

test("the image has the public CAs, in the file that its etcdctl reads", async () => {
  const [image, folder] = ["localhost/kvorum-trust:test", tempFolder()];
  await withFileLock("images", () =>
    buildDockerfile(writeImageContext(), folder, [`--build-arg=BASE=${base()}`, `--tag=${image}`]),
  );
  const container = (await buildah("from", "--quiet", "--pull-never", image)).trim();
  atEnd(() => buildah("rm", container));
  const bundle = await buildah("run", container, "--", "node", "-p", `fs.readFileSync("${CA_BUNDLE}", "utf8")`);
  const subjects = pemCertificates(bundle).map((pem) => new X509Certificate(pem).subject);
  expect(subjects).toContainEqual(expect.stringContaining("CN=ISRG Root X1"));

  // No test has a certificate from a public CA, so this one adds its own CA to the bundle.
  const ca = await TestCA.make(folder, "added");
  const tls = { caFile: ca.caFile, ...(await ca.issue("server", ["127.0.0.1"])) };
  const cluster = await startCluster({ binary: serverBinary("kvorum"), size: 1, tls });
  const flags = [`--endpoints=${cluster.endpoints[0]}`, `--cert=${tls.certFile}`, `--key=${tls.keyFile}`];
  const put = () =>
    buildah("run", "--user=0", `--volume=${folder}:${folder}`, container, "--", "etcdctl", ...flags, "put", "a", "b");
  await expect(put()).rejects.toThrow("unknown authority");
  writeFileSync(join(folder, "bundle"), bundle + readFileSync(ca.caFile, "utf8"));
  await buildah("copy", container, join(folder, "bundle"), CA_BUNDLE);
  expect(await put()).toBe("OK\n");
});

/**
 * Returns a build context with the real Dockerfile and no sources. It has one dependency and one development dependency,
 * because two stages install packages. Both come from an HTTPS server on loopback.
 */
async function contextWithPackagesFromLoopback(ca: TestCA): Promise<string> {
  const context = tempFolder();
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(context, path)), { recursive: true });
    writeFileSync(join(context, path), text);
  };
  const tarballs = new Map<string, Buffer>();
  const { certFile, keyFile } = await ca.issue("npm", ["127.0.0.1"]);
  const server = createServer({ cert: readFileSync(certFile), key: readFileSync(keyFile) }, ({ url }, response) =>
    response.end(tarballs.get(url!)),
  ).listen(0, "127.0.0.1");
  atEnd(() => server.close());
  await once(server, "listening");
  const registry = `https://127.0.0.1:${String((server.address() as AddressInfo).port)}`;
  const publish = (name: string) => {
    write("package/package.json", JSON.stringify({ name, version: "1.0.0" }));
    const tarball = execFileSync("tar", ["-cz", "package"], { cwd: context });
    tarballs.set(`/${name}.tgz`, tarball);
    return {
      version: "1.0.0",
      resolved: `${registry}/${name}.tgz`,
      integrity: `sha512-${hash("sha512", tarball, "base64")}`,
    };
  };
  const manifest = { dependencies: { library: "1.0.0" }, devDependencies: { tool: "1.0.0" } };
  const packages = {
    "": manifest,
    "node_modules/library": publish("library"),
    "node_modules/tool": { ...publish("tool"), dev: true },
  };
  write("package.json", JSON.stringify(manifest));
  write("package-lock.json", JSON.stringify({ lockfileVersion: 3, packages }));
  write("npmrc", `registry=${registry}\nfetch-retries=0\n`);
  write("tools/build.ts", 'console.log("installed:", ...require("fs").globSync("*", { cwd: "node_modules" }).sort());');
  const others =
    "LICENSE tsconfig.json tsconfig.build.json tools/node/package.json tools/repository-root.ts tools/build/a server/a operator/a";
  for (const path of others.split(" ")) write(path, "{}");
  cpSync("Dockerfile", join(context, "Dockerfile"));
  return context;
}
