import { execFileSync, spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { standInPrograms } from "#/test/support/processes/stand-in-programs.ts";

/** Runs the script with a cosign that cannot sign in one repository, and returns the tags that it pushed. */
function publish(unsignable: string): { readonly status: number | null; readonly tags: readonly string[] } {
  const cwd = tempFolder();
  for (const name of ["kvorum-1.0.0.oci.tar", "etcd-3.6.18-kvorum.1.0.0.oci.tar", "kvorum-1.0.0.tgz", "pushes"])
    writeFileSync(join(cwd, name), "");
  writeFileSync(join(cwd, "SHA256SUMS"), execFileSync("sha256sum", ["kvorum-1.0.0.tgz"], { cwd }));
  const PATH = standInPrograms({
    cosign: `case "$*" in *" ${unsignable}@sha256:"*) exit 1;; esac`,
    skopeo: 'echo "$*" >> pushes',
  });
  const names = { VERSION: "1.0.0", IMAGE: "registry/image", CHARTS: "registry/charts" };
  const env = { PATH, ...names, REGISTRY_USER: "user", REGISTRY_PASSWORD: "password" };
  const { status } = spawnSync(join(repositoryRoot, "tools/release/publish.sh"), { cwd, env });
  return { status, tags: readFileSync(join(cwd, "pushes"), "utf8").match(/registry\/\S+1\.0\.0$/gm) ?? [] };
}

test("the images and the chart get their tags if all can be signed", () => {
  expect(publish("none")).toEqual({
    status: 0,
    tags: ["registry/image:1.0.0", "registry/charts/kvorum:1.0.0", "registry/image/etcd:3.6.18-kvorum.1.0.0"],
  });
});

test.each(["registry/image", "registry/charts/kvorum", "registry/image/etcd"])(
  "nothing gets a tag if %s cannot be signed",
  (name) => {
    expect(publish(name)).toEqual({ status: 1, tags: [] });
  },
);
