import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, mkdirSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { beforeEach, expect, test } from "vitest";
import { memberSelector } from "#/operator/types/names.ts";
import { kubernetesBinary } from "#/tools/kubernetes/binaries.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { StoredObjects } from "#/test/simulation/operator/controllers/stored-objects.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { FakeKube } from "#/test/support/fake-kube/fake-kube.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { identityOf, startApiProxy, startHttpProxy } from "./api-proxy.ts";

/** Runs each kubeconfig through the real kubectl and through the built plugin, and compares what the API server sees. */
const KUBECTL = kubernetesBinary("kubectl");
const PLUGIN_COMMAND = [KUBECTL, "kvorum", "status", "x"];
const PYTHON = execFileSync("python3", ["-c", "import sys; print(sys.executable)"], { encoding: "utf8" }).trim();
const KUBECTL_GET_COMMAND = [KUBECTL, "get", "etcdclusters", "x"];

let folder, port, plainPort, proxyUrl, objects, recordedRequests;
beforeEach(async () => {
  folder = tempFolder();
  for (const name of ["tmp", "bin", ".kube"]) mkdirSync(join(folder, name));
  const kube = new FakeKube();
  const target = await kube.start();
  objects = new StoredObjects(kube.store);
  objects.create("clusters", etcdCluster({}));
  const ca = await TestCA.make(folder, "api");
  copyFileSync(ca.caFile, join(folder, "ca"));
  const { certFile, keyFile } = await ca.issue("alice", []);
  copyFileSync(certFile, join(folder, "cert"));
  copyFileSync(keyFile, join(folder, "key"));
  recordedRequests = [];
  const serverCertificate = await ca.issue("server", ["127.0.0.1", "api.test"]);
  ({ port, plainPort } = await startApiProxy(target, serverCertificate, ca.caFile, (incoming) => {
    if (/\/(etcdclusters\/x|pods\/x-\d)(\?|$)/.test(incoming.url))
      recordedRequests.push(`${identityOf(incoming)} ${incoming.url.split("?")[0]}`);
  }));
  proxyUrl = `http://127.0.0.1:${await startHttpProxy(port)}`;
  return () => kube.down();
});

function write(name, content, mode = 0o600) {
  writeFileSync(join(folder, name), typeof content === "string" ? content : JSON.stringify(content), { mode });
  return join(folder, name);
}

/** Writes a kubeconfig with the context `here`. */
function kubeconfig({ cluster = {}, user = { token: "t" }, contexts = [], clusters = [] } = {}, name = "config") {
  const clusterSettings = {
    server: `https://127.0.0.1:${port}`,
    "certificate-authority": join(folder, "ca"),
    ...cluster,
  };
  return write(name, {
    clusters: [{ name: "c", cluster: clusterSettings }, ...clusters],
    users: user ? [{ name: "u", user }] : [],
    contexts: [{ name: "here", context: { cluster: "c", user: "u", namespace: "ns" } }, ...contexts],
    "current-context": "here",
  });
}

/** Returns a kubeconfig user whose exec credential plugin runs `script` and then prints the token in $TOKEN. */
function execPluginUser(script, settings = {}) {
  const apiVersion = "client.authentication.k8s.io/v1";
  const credential = `{"apiVersion":"${apiVersion}","kind":"ExecCredential","status":{"token":"%s"}}`;
  write("login", `#!/bin/sh\n${script}\nprintf '${credential}' "$TOKEN"\n`, 0o700);
  return { exec: { apiVersion, command: "./login", interactiveMode: "IfAvailable", ...settings } };
}

/** Starts a command with an environment that refers only to this test's files. */
function start([program, ...args], env = {}) {
  const PATH = [join(folder, "bin"), dirname(KUBECTL), join(repositoryRoot, "dist/bin"), process.env["PATH"]].join(":");
  return spawn(program, args, {
    env: { PATH, HOME: folder, TMPDIR: join(folder, "tmp"), KUBECONFIG: join(folder, "config"), ...env },
  });
}

async function waitForResult(child) {
  const [stdout, stderr, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "close")]);
  return { code, stdout, stderr, requests: [...new Set(recordedRequests.splice(0))] };
}

/**
 * The connection cases. Each row has a title, the identity that the API server must see, and a function that writes the
 * files. That function may return flags and environment variables.
 */
const CONNECTION_CASES = [
  ["a token", "Bearer t", () => kubeconfig()],
  [
    "a client certificate and a CA with relative paths",
    "alice",
    () =>
      kubeconfig({
        cluster: { "certificate-authority": "ca" },
        user: { "client-certificate": "cert", "client-key": "key" },
      }),
  ],
  ["a token file", "Bearer f", () => kubeconfig({ user: { tokenFile: write("token", "f\n") } })],
  [
    "an exec credential plugin with provideClusterInfo",
    "Bearer api",
    () => {
      const script = 'case "$KUBERNETES_EXEC_INFO" in *https://127.0.0.1*) TOKEN=api;; *) exit 1;; esac';
      return kubeconfig({ user: execPluginUser(script, { provideClusterInfo: true }) });
    },
  ],
  [
    "an unrelated context without a cluster, and a cluster without a server",
    "Bearer t",
    () =>
      kubeconfig({ contexts: [{ name: "old", context: { cluster: "" } }], clusters: [{ name: "old", cluster: {} }] }),
  ],
  [
    "a server without a scheme, and a user who is not defined",
    "anonymous",
    () => kubeconfig({ cluster: { server: `127.0.0.1:${plainPort}`, "certificate-authority": undefined }, user: null }),
  ],
  ["impersonation in the kubeconfig", "Bearer t bob", () => kubeconfig({ user: { token: "t", as: "bob" } })],
  [
    "--context, --kubeconfig, --as and --as-group",
    "Bearer t bob a, b",
    () => {
      kubeconfig({ user: { token: "other" } });
      const file = kubeconfig(
        { contexts: [{ name: "2", context: { cluster: "c", user: "u", namespace: "ns" } }] },
        "2",
      );
      return { flags: ["--context=2", `--kubeconfig=${file}`, "--as=bob", "--as-group=a", "--as-group=b"] };
    },
  ],
  [
    "several kubeconfig files, of which one is missing and one is empty",
    "Bearer first",
    () => {
      const first = write("users", { users: [{ name: "u", user: { token: "first" } }] });
      return { env: { KUBECONFIG: [join(folder, "none"), write("empty", ""), first, kubeconfig()].join(":") } };
    },
  ],
  [
    "a server URL with a path",
    "Bearer t",
    () => kubeconfig({ cluster: { server: `https://127.0.0.1:${port}/behind` } }),
  ],
  [
    "proxy-url and tls-server-name",
    "Bearer t",
    () =>
      kubeconfig({ cluster: { server: "https://other.test", "tls-server-name": "api.test", "proxy-url": proxyUrl } }),
  ],
  [
    "HTTPS_PROXY",
    "Bearer t",
    () => ({ env: { HTTPS_PROXY: proxyUrl, KUBECONFIG: kubeconfig({ cluster: { server: "https://api.test" } }) } }),
  ],
];

test.each(CONNECTION_CASES)("the plugin connects as kubectl does with %s", async (_title, identity, prepare) => {
  const { flags = [], env } = prepare();
  const kubectlResult = await waitForResult(start([...KUBECTL_GET_COMMAND, ...flags], env));
  const requests = [expect.stringMatching(`^${String(identity)} /.*/namespaces/ns/`)];
  expect(kubectlResult).toMatchObject({ code: 0, requests });
  expect(await waitForResult(start([...PLUGIN_COMMAND, ...flags], env))).toEqual({
    code: 0,
    stdout: expect.stringContaining("ns/x"),
    stderr: "",
    requests: kubectlResult.requests,
  });
});

test.each([
  ["an unknown CA", "unknown authority", () => kubeconfig({ cluster: { "certificate-authority": undefined } })],
  ["a missing CA file", "no such file", () => kubeconfig({ cluster: { "certificate-authority": "none" } })],
  ["an exec credential plugin that fails", "exit code 3", () => kubeconfig({ user: execPluginUser("exit 3") })],
  ["a file that is not a kubeconfig", "error loading config file", () => write("config", "[")],
])("with %s, the plugin fails as kubectl does and prints a one-line error", async (_title, cause, prepare) => {
  prepare();
  expect(await waitForResult(start(KUBECTL_GET_COMMAND))).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(cause),
  });
  expect(await waitForResult(start(PLUGIN_COMMAND))).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(`^error: kubectl cannot .*${cause}.*\\. Check --.*\n$`),
  });
});

test("the plugin reads a kubeconfig from a pipe", async () => {
  kubeconfig();
  const piped = ["bash", "--norc", "-c", '"$@" --kubeconfig <(cat "$KUBECONFIG")', "bash", ...PLUGIN_COMMAND];
  expect(await waitForResult(start(piped))).toMatchObject({ code: 0, stdout: expect.stringContaining("ns/x") });
});

/** A device-code login, which prints a prompt and waits until the user has completed the login. */
const DEVICE_LOGIN = 'printf "Enter code 42: " >&2; until [ -e "$HOME/done" ]; do sleep 0.05; done; TOKEN=device';

test("the plugin shows the prompt of a device-code login while that login waits", async () => {
  kubeconfig({ user: execPluginUser(DEVICE_LOGIN) });
  const child = start(PLUGIN_COMMAND);
  expect(String(await once(child.stderr, "data"))).toBe("Enter code 42: ");
  const [socketFolder] = readdirSync(join(folder, "tmp")).filter((name) => name.startsWith("kubectl-kvorum-"));
  expect(statSync(join(folder, "tmp", socketFolder)).mode & 0o777).toBe(0o700);
  write("done", "");
  expect(await waitForResult(child)).toMatchObject({ code: 0, requests: [expect.stringMatching(/^Bearer device /)] });
});

test("an exec credential plugin can read from the terminal, both for API requests and for each port-forward", async () => {
  const script = 'printf "Token: " >&2; read TOKEN';
  kubeconfig({ user: execPluginUser(script, { interactiveMode: "Always" }) });
  const labels = memberSelector("x");
  for (const name of ["x-0", "x-1"]) {
    objects.create("pods", { apiVersion: "v1", kind: "Pod", metadata: { name, labels } });
    objects.setStatus("pods", name, { phase: "Running" });
  }
  const child = start([PYTHON, "-c", "import pty, sys; pty.spawn(sys.argv[1:])", ...PLUGIN_COMMAND]);
  let [screen, replyCount] = ["", 0];
  child.stdout.on("data", (data) => {
    screen += data;
    while (replyCount < screen.split("Token: ").length - 1) child.stdin.write(`typed${++replyCount}\n`);
  });
  await once(child, "close");
  expect(screen).toContain("ns/x");
  expect([...new Set(recordedRequests)].map((request) => request.replace(/ \/.*\//, " "))).toEqual([
    "Bearer typed1 x",
    "Bearer typed2 x-0",
    "Bearer typed3 x-1",
  ]);
});

const listProcesses = () => spawnSync("ps", ["-A", "-ww", "-o", "args="], { encoding: "utf8" }).stdout;

test.each(["an exit", "SIGTERM during a login"])(
  "after %s, no process and no socket is left, even if kubectl is a wrapper script",
  async (ending) => {
    write("bin/kubectl", `#!/bin/sh\n"${KUBECTL}" "$@"\nexit $?\n`, 0o700);
    kubeconfig(ending === "an exit" ? {} : { user: execPluginUser(DEVICE_LOGIN) });
    const child = start(PLUGIN_COMMAND);
    child.stderr.once("data", () => child.kill("SIGTERM"));
    expect((await waitForResult(child)).code).toBe(ending === "an exit" ? 0 : 143);
    await expect.poll(listProcesses).not.toContain(folder);
    expect(readdirSync(join(folder, "tmp")).filter((name) => name.startsWith("kubectl-kvorum-"))).toEqual([]);
  },
);

test.each([
  ["refuses a key that is not UTF-8", "\\200", "argument 5 is not UTF-8"],
  ["accepts a key that contains a literal U+FFFD", "\\357\\277\\275", "there is no EtcdCluster y"],
])("the plugin %s", async (_title, bytes, message) => {
  kubeconfig();
  const { stderr } = await waitForResult(
    start(["sh", "-c", `unset npm_command; kubectl kvorum etcdctl y -- del "$(printf '/b/${bytes}')"`]),
  );
  expect(stderr).toContain(message);
});
