import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Readable, Writable } from "node:stream";
import { afterEach, beforeEach, vi } from "vitest";
import { stringify } from "yaml";
import { pluginMain } from "#/operator/plugin/plugin-command.ts";
import { memberSelector } from "#/operator/types/names.ts";
import { StoredObjects } from "#/test/simulation/operator/controllers/stored-objects.ts";
import { FakeKube } from "#/test/support/fake-kube/fake-kube.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";

export const condition = (type, status, reason, message = `the message of ${reason}`) => ({
  type,
  status,
  reason,
  message,
});
export const SERVING = ["Ready", "Available"].map((type) => condition(type, "True", "ClusterAvailable"));
export const QUOTA_BYTES = 1000;

/** A Kubernetes without an operator. Its kubeconfig context and its EtcdCluster have the same name. */
class Site {
  constructor(name, partner) {
    this.name = name;
    this.partner = { name: partner, namespace: "ns" };
  }

  get cluster() {
    return this.objects.get("clusters", this.name);
  }

  get writes() {
    return this.kube.calls.filter(({ verb }) => !["get", "list"].includes(verb));
  }

  create(role, status, spec = {}) {
    this.objects.create("clusters", etcdCluster({ partner: { ...this.partner, peers: [] }, ...spec }, this.name));
    this.report({ partner: { ...this.partner, role }, ...status });
  }

  /** Updates the status, as the operator does when it has seen the current spec. */
  report(status) {
    this.objects.setStatus("clusters", this.name, { observedGeneration: this.cluster.metadata.generation, ...status });
  }

  startPod() {
    const metadata = { name: `${this.name}-0`, labels: memberSelector(this.name) };
    const containers = [{ command: [`--quota-backend-bytes=${QUOTA_BYTES}`] }];
    this.objects.create("pods", { apiVersion: "v1", kind: "Pod", metadata, spec: { containers } });
    this.objects.setStatus("pods", metadata.name, { conditions: [{ type: "Ready", status: "True" }] });
  }

  /** Calls `action` once, before the first read that follows a write with this verb. */
  after(verb, action) {
    let isDone = false;
    this.kube.fail((call) => {
      if (isDone || !["get", "list"].includes(call.verb) || !this.writes.some((write) => write.verb === verb)) return;
      isDone = true;
      action();
    });
  }
}

/** Gives each test of a file the contexts `east` and `west`. The current one is `west`. */
export function useTwoContexts() {
  const sites = { east: new Site("east", "west"), west: new Site("west", "east") };
  beforeEach(async () => {
    for (const site of Object.values(sites)) {
      site.kube = new FakeKube();
      await site.kube.start();
      site.objects = new StoredObjects(site.kube.store);
    }
    const clusters = Object.values(sites).map(({ name, kube }) => ({
      name,
      cluster: { server: kube.url, "insecure-skip-tls-verify": true },
    }));
    const contexts = clusters.map(({ name }) => ({ name, context: { cluster: name, namespace: "ns" } }));
    const folder = tempFolder();
    writeFileSync(join(folder, "config"), stringify({ clusters, contexts, "current-context": "west" }));
    vi.stubEnv("KUBECONFIG", join(folder, "config"));
    // Without kubectl, the plugin reads the kubeconfig itself.
    vi.stubEnv("PATH", folder);
    vi.stubEnv("TMPDIR", folder);
    vi.stubEnv("FORCE_COLOR", undefined);
  });
  afterEach(async () => {
    vi.unstubAllEnvs();
    await Promise.all(Object.values(sites).map(({ kube }) => kube.down()));
  });
  return sites;
}

/** Runs the plugin. `input` yields the lines that the user types. */
export async function run(commandLine, input = [], { isTTY = false } = {}) {
  const printed = { stdout: "", stderr: "" };
  const [stdout, stderr] = ["stdout", "stderr"].map(
    (name) => new Writable({ write: (data, _encoding, done) => done(void (printed[name] += data)) }),
  );
  const stdin = Object.assign(Readable.from(input), { isTTY });
  const code = await pluginMain(commandLine.split(" "), { stdin, stdout, stderr });
  return { code, ...printed };
}
