import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { standInPrograms } from "#/test/support/processes/stand-in-programs.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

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

test.each([
  ["kind", "kind v0.20.0 go1.20.4 linux/amd64", "kind 0.20.0"],
  ["kubectl", 'Client Version: version.Info{Major:"1", Minor:"20", GitVersion:"v1.20.2"}', "kubectl 1.20.2"],
  ["helm", "v3.9.4+gdbc6d8e", "helm 3.9.4"],
])("an old %s is reported before anything starts", (name, version, found) => {
  const output = demo(tempFolder(), { [name]: `echo '${version}'` });
  expect(output).toContain(`${found} is too old`);
  expect(output).not.toContain("$ ");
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

/** Runs the demo up to its first port-forward, which fails. Every other command prints two lines. */
function demoUntilPortForward(kubectlScript: string, ...args: readonly string[]) {
  const kubectl = `${kubectlScript}\n[ "$2" != port-forward ] || exit 1\necho "output of $2 $3"; echo "warning of $2 $3" >&2`;
  return spawnSync("dist/bin/kvorum", ["demo", "--context=mine", "--image=any:1", ...args], {
    env: { PATH: standInPrograms({ kubectl, helm: "echo 'STATUS: deployed'; echo NOTES:" }) },
    encoding: "utf8",
  });
}

test("the demo prints the main commands and lines, and --verbose adds the rest", () => {
  const [story, verbose] = [[], ["--verbose"]].map((args) => demoUntilPortForward("", ...args).stdout);
  for (const text of ["$ helm upgrade", "STATUS: deployed", "kind: EtcdCluster", "output of wait --for=condition"])
    for (const output of [story, verbose]) expect(output).toContain(text);
  const details = [
    "kind: Namespace",
    "image.repository=any",
    "NOTES:",
    "--namespace=kvorum-demo",
    "output of get etcdcluster,pods,pvc",
    "> tls.key",
    "$ kubectl port-forward",
  ];
  expect(details.filter((text) => story.includes(text))).toEqual([]);
  expect(details.filter((text) => verbose.includes(text))).toEqual(details);
});

const failOn = (word) => `case "$*" in *${word}*) echo on-stdout; echo on-stderr >&2; exit 3 ;; esac`;

test("a hidden command that fails is shown with its output, except for what it would have written to a file", () => {
  const { stderr, status } = demoUntilPortForward(failOn("pods,pvc"));
  expect(status).toBe(1);
  expect(stderr).toContain('"kubectl get etcdcluster,pods,pvc --namespace=kvorum-demo" failed with exit code 3');
  expect(stderr.match(/^on-std.*/gm)?.toSorted()).toEqual(["on-stderr", "on-stdout"]);
  expect(demoUntilPortForward(failOn("ca.crt")).stderr.match(/^on-std.*/gm)).toEqual(["on-stderr"]);
});

test("--prepare installs nothing, and writes settings that a shell can read", () => {
  const cache = join(tempFolder(), "it's a cache");
  const file = join(tempFolder(), "kvorum.env");
  expect(demo(cache, {}, `--prepare=${file}`).match(/(?<=^\$ )\w+/gm)).toEqual(["kind", "export", "docker", "kind"]);
  const { stdout } = spawnSync("sh", ["-c", '. "$0"; echo "$IMAGE:$TAG"; printenv KUBECONFIG', file]);
  expect(String(stdout)).toBe(`localhost/kvorum:dev\n${cache}/kvorum/kind-kubeconfig\n`);
  expect(demo(cache, {}, `--prepare=${file}`, "--down")).toContain("remove --context, --image and --down");
});

const path = (...args) => spawnSync("dist/bin/kvorum", ["path", ...args], { encoding: "utf8" });

test("kvorum path prints the chart's folder, and names the choices after a wrong argument", () => {
  expect(existsSync(join(path("chart").stdout.trimEnd(), "Chart.yaml"))).toBe(true);
  expect(path("charts")).toMatchObject({ status: 1, stdout: "", stderr: expect.stringContaining("or image-context") });
});
