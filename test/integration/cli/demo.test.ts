import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";
import { standInPrograms } from "../../support/stand-in-programs.ts";
import { tempFolder } from "../../support/temp-folder.ts";

/**
 * Runs the demo up to the Helm step, which fails. Always passes `--on kind`, so that a real cluster on this machine is
 * never touched.
 */
function demo(cache: string, scripts: Readonly<Record<string, string>>, ...args: readonly string[]): string {
  const helm = 'echo "helm got $1 and $KUBECONFIG"; exit 1';
  const env = {
    PATH: standInPrograms({ kind: "", docker: "", kubectl: "", helm, ...scripts }),
    XDG_CACHE_HOME: cache,
  };
  const { stdout, stderr } = spawnSync("dist/bin/kvorum", ["demo", "--on=kind", ...args], {
    env,
    encoding: "utf8",
  });
  return stdout + stderr;
}

test("the kind cluster gets its own kubeconfig and the image, is reused by the next run, and is deleted by --down", () => {
  const cache = tempFolder();
  const first = demo(cache, {});
  expect(first.match(/(?<=^\$ )\w+ \w+/gm)).toEqual([
    "kind create",
    "export KUBECONFIG",
    "docker build",
    "kind load",
    "kubectl apply",
    "helm upgrade",
  ]);
  expect(first).toContain(`helm got --kube-context=kind-kvorum-demo and ${cache}/kvorum/kind-kubeconfig`);
  expect(demo(cache, { kind: "echo kvorum-demo" })).toContain("$ kind export kubeconfig");
  expect(demo(cache, {}, "--down")).toContain("$ kind delete cluster --name=kvorum-demo");
  expect(demo(cache, {}, "--down")).toContain("no kind cluster");
});

test("reports a Docker engine that does not respond", () => {
  expect(demo(tempFolder(), { docker: '[ "$1" != info ]' })).toContain("the Docker engine does not respond");
});

test("in the user's own Kubernetes, --down keeps the operator and the CRDs if other namespaces need them", () => {
  const kubectl = '[ "$2" != get ] || echo etcdcluster.kvorum.io/production';
  const { stdout, stderr } = spawnSync("dist/bin/kvorum", ["demo", "--down", "--context=mine"], {
    env: { PATH: standInPrograms({ kubectl, helm: "" }) },
    encoding: "utf8",
  });
  expect(stdout.match(/(?<=^\$ ).*/gm)).toEqual(["kubectl delete kvorum --all --namespace=kvorum-demo --timeout=5m"]);
  expect(stderr).toContain("other namespaces need them:\netcdcluster.kvorum.io/production");
});

test.each([
  ["kvorum-system", []],
  ["team", ["--namespace=team"]],
  ["team", ["--namespace=team", "--down"]],
])("the demo does not touch the user's own namespace %s (%j)", (name, args) => {
  const kubectl = `[ "$KUBECONFIG" = "${process.cwd()}/config" ] && echo namespace/${name}`;
  const { stdout, stderr } = spawnSync("dist/bin/kvorum", ["demo", "--context=mine", "--image=any:1", ...args], {
    env: { PATH: standInPrograms({ kubectl, helm: "" }), KUBECONFIG: "./config" },
    encoding: "utf8",
  });
  expect(stdout).toBe("");
  expect(stderr).toContain(`the namespace ${name} exists, and the demo did not create it`);
});
