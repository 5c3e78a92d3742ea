import { spawn } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { observedClaim } from "#/operator/controllers/cluster/cluster-objects.ts";
import { atEnd } from "#/test/support/harness/lifetime.ts";
import { BareApiServer } from "#/test/support/kubernetes/bare-api-server.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { SampleKind } from "../sample.ts";

const FILE = "objects.json";

/**
 * The claims of two sites after a failover, with the marks of a kept copy and of a successor. The build's operator
 * writes them in the build's own simulation.
 */
export const claims: SampleKind = {
  async write(root) {
    const { DisasterCourse } = await import(
      join(root, "test/simulation/operator/controllers/disasters/disaster-course.ts")
    );
    const course = await DisasterCourse.start();
    const { moves } = course;
    try {
      // A write misses y-0, which is the only member that runs during the failover.
      await course.play("stopPod", ["y", 0]);
      await course.play("write", ["x"]);
      await course.play("toggleFence", ["x"]);
      await course.play("swapPods", ["y"]);
      await course.play("recover", ["y", false]);
    } finally {
      course.simulation.stop();
    }
    const sites = ["x", "y"].map((name) => ({ cluster: moves.cluster(name), claims: moves.claims(name) }));
    writeFileSync(FILE, JSON.stringify(sites));
    return { successor: moves.cluster("y").status.clusterID };
  },
  async check(_root, { successor }) {
    const [replaced, promoted] = JSON.parse(readFileSync(FILE, "utf8")).map((site) =>
      site.claims.map((claim, ordinal) => observedClaim(ordinal, claim, site.cluster)),
    );
    expect(replaced).toMatchObject([0, 1].map(() => ({ isOwned: true, partnerRole: "Standby", successor })));
    expect(promoted.map(({ isKept = false }) => isKept)).toEqual([false, true, false]);
  },
};

/**
 * The chart's examples as an API server stores them, with the status that the build's operator gives them. Later CRDs
 * must accept them as new objects, because an update would skip the validation of unchanged fields.
 */
export const customResources: SampleKind = {
  async write(root) {
    const server = await startWithCrds(root);
    kubectl(server, ["apply", `--filename=${join(root, "charts/kvorum/examples")}`]);
    const flags = ["--image=kvorum", `--kubeconfig=${server.kubeconfig}`];
    const addresses = ["--metrics-addr=127.0.0.1:0", "--health-addr=127.0.0.1:0"];
    const operator = spawn(join(root, "dist/bin/kvorum-operator"), ["run", ...flags, ...addresses], {
      stdio: "ignore",
    });
    atEnd(() => operator.kill("SIGKILL"));
    const unreconciled = () =>
      storedObjects(server).filter(({ kind, status }) => kind !== "EtcdBackupStore" && !status);
    await expect.poll(unreconciled).toEqual([]);
    const objects = storedObjects(server);
    writeFileSync(FILE, JSON.stringify(objects));
    return { count: objects.length };
  },
  async check(root, { count }) {
    const server = await startWithCrds(root);
    const objects = JSON.parse(readFileSync(FILE, "utf8"));
    expect(objects).toHaveLength(count);
    for (const { status, ...object } of objects) {
      kubectl(server, ["create", "--filename=-"], JSON.stringify(object));
      const patch = ["--subresource=status", "--type=merge", `--patch=${JSON.stringify({ status })}`];
      if (status) kubectl(server, ["patch", object.kind, object.metadata.name, ...patch]);
    }
    expect(storedObjects(server)).toMatchObject(objects);
  },
};

async function startWithCrds(root: string): Promise<BareApiServer> {
  const server = await BareApiServer.start();
  atEnd(() => server.stop());
  const crds = `--filename=${join(root, "crds")}`;
  kubectl(server, ["create", crds]);
  await waitUntil("the API server serves the CRDs", () =>
    kubectl(server, ["wait", "--for=condition=Established", crds]),
  );
  return server;
}

/** Lists the custom resources without the metadata that the API server assigns. */
function storedObjects(server: BareApiServer) {
  const { items } = JSON.parse(kubectl(server, ["get", "kvorum", "--output=json"]));
  return items
    .map(({ metadata: { name, labels, finalizers }, ...object }) => ({
      ...object,
      metadata: { name, labels, finalizers },
    }))
    .toSorted((a, b) => `${a.kind} ${a.metadata.name}`.localeCompare(`${b.kind} ${b.metadata.name}`));
}

function kubectl(server: BareApiServer, args: readonly string[], input?: string): string {
  const { isDone, text } = server.kubectl(args, input);
  if (!isDone) throw new Error(`kubectl ${args.join(" ")} failed: ${text}`);
  return text;
}
