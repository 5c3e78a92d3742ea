import { execFile } from "node:child_process";
import { mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { parse } from "yaml";
import { findCondition } from "#/operator/types/condition.ts";
import { API_VERSION } from "#/operator/types/kind.ts";
import { Client } from "#/server/client/client.ts";
import { kubectlPath } from "#/tools/kubernetes/kubectl.ts";
import { kubeconfigPath } from "#/tools/kubernetes/layout.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { RUNBOOK_COMMANDS } from "#/test/support/docs/runbook-pages.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { collectDiagnostics } from "../collect-diagnostics.ts";
import { installOwnOperator } from "../operator-deployment.ts";
import { provideLoadBalancers, serviceAddress } from "./site-link.ts";

const PAGES = ["standby", "failover"]
  .map((name) => readFileSync(join(repositoryRoot, `docs/operator/${name}.md`), "utf8"))
  .join("");
const WAIT = { timeoutMs: 240_000, everyMs: 500 };

export const otherSite = (name) => (name === "east" ? "west" : "east");

/** The manual's sites `east` and `west`, as two namespaces with an operator and a kubectl context each. */
export class TwoSites {
  /** Runs a scenario's steps, and prints the state of both sites if they fail. */
  static async run(test, steps) {
    await using cleanUp = new AsyncDisposableStack();
    const two = new TwoSites(test, cleanUp);
    try {
      await steps(two);
    } catch (error) {
      await two.printDiagnostics();
      throw error;
    }
  }

  constructor(test, cleanUp) {
    this.test = test;
    this.cleanUp = cleanUp;
    this.sites = { east: test.inNamespace(`${test.namespace}-east`), west: test };
    this.folder = cleanUp.use(mkdtempDisposableSync(join(tmpdir(), "kvorum-standby-"))).path;
    const config = parse(readFileSync(kubeconfigPath, "utf8"));
    const contexts = Object.entries(this.sites).map(([name, { namespace }]) => ({
      name,
      context: { ...config.contexts[0].context, namespace },
    }));
    writeFileSync(join(this.folder, "kubeconfig"), JSON.stringify({ ...config, contexts, "current-context": "west" }));
  }

  /** Follows the manual until the standby has its users. Both sites get `spec` too. */
  async setUp({ spec = {}, beforeStandby = async () => undefined } = {}) {
    await this.startPrimary(spec);
    await this.sites.east.startS3();
    await beforeStandby();
    await Promise.all([
      this.follow("Add a standby"),
      provideLoadBalancers(this.cleanUp, this.sites, spec.replicas ?? 3),
    ]);
  }

  /** Starts both operators, and `east` with authentication and the user `app`. */
  async startPrimary(spec) {
    const { test, cleanUp, sites } = this;
    await sites.east.open();
    cleanUp.defer(() => sites.east.remove());
    await test.kubectl("scale", "deployment/kvorum", "--namespace=kvorum-system", "--replicas=0");
    cleanUp.defer(() => test.kubectl("scale", "deployment/kvorum", "--namespace=kvorum-system", "--replicas=1"));
    const install = async ({ namespace }) => cleanUp.defer(await installOwnOperator(namespace, test.image));
    await Promise.all(Object.values(sites).map(install));
    // `applyKvorum` would add the run's own security settings.
    const metadata = { name: "east" };
    await sites.east.apply({
      apiVersion: API_VERSION,
      kind: "EtcdCluster",
      metadata,
      spec: { auth: { enabled: true }, ...spec },
    });
    const permissions = [{ prefix: "/app/", access: "ReadWrite" }];
    await sites.east.applyKvorum("EtcdUser", "app", { clusterRef: { name: "east" }, login: "Password", permissions });
    await sites.east.kubectl("wait", "etcdcluster/east", "etcduser/app", "--for=condition=Ready", "--timeout=10m");
  }

  /**
   * Runs the commands under a heading of the manual, or at a link into the runbooks. `old` is the site that is
   * given up, which the manual calls east. Returns what the commands print.
   */
  async follow(section, edit = (commands) => commands, old = "east") {
    const typed = RUNBOOK_COMMANDS.get(section) ?? /```sh\n([^]*?)```/.exec(PAGES.split(`## ${section}\n`)[1])[1];
    const named = old === "east" ? typed : typed.replaceAll(/\b(east|west)\b/g, otherSite);
    const commands = edit(named);
    const startMs = Date.now();
    const inOtherSite = `kubectl config use-context ${otherSite(old)} >/dev/null\n`;
    const { stdout, stderr } = await this.shell(inOtherSite + commands, old);
    this.test.report(`"${section}" works as typed (${((Date.now() - startMs) / 1000).toFixed(0)} s)`);
    return stderr + stdout;
  }

  /** Fails over from `old`, once the standby has noticed its loss. Unless `isFenced`, the command cannot reach that site. */
  async failOver(old = "east", { isFenced = true } = {}) {
    const standby = this.sites[otherSite(old)];
    await standby.kubectl(
      "wait",
      `etcdcluster/${otherSite(old)}`,
      "--for=condition=StandbyInSync=false",
      "--timeout=4m",
    );
    return this.follow(
      "Fail over",
      (commands) => (isFenced ? commands : commands.replace(/ --partner-context \w+/, "")),
      old,
    );
  }

  /** Runs commands with the runbooks' variables, and answers their question with yes. */
  shell(commands, old = "east") {
    const env = {
      HOME: this.folder,
      PATH: [join(repositoryRoot, "dist/bin"), dirname(kubectlPath), process.env["PATH"]].join(":"),
      KUBECONFIG: join(this.folder, "kubeconfig"),
      NAME: otherSite(old),
    };
    const running = promisify(execFile)("sh", ["-euc", commands], { env, cwd: this.folder, timeout: 1_800_000 });
    running.child.stdin.end("y\n");
    return running;
  }

  patch(name, spec) {
    return this.sites[name].kubectl(
      "patch",
      "etcdcluster",
      name,
      "--type=merge",
      `--patch=${JSON.stringify({ spec })}`,
    );
  }

  switchTo(name) {
    return this.follow("Switch over", (commands) => commands.replaceAll("west", name));
  }

  cluster(name) {
    return this.sites[name].objects.cluster(name);
  }

  async waitForReason(name, type, reason) {
    const find = async () => {
      const { metadata, status } = await this.cluster(name);
      const condition = findCondition(status.conditions, type);
      return condition?.reason === reason && status.observedGeneration === metadata.generation ? condition : undefined;
    };
    const condition = await waitUntil(`${type} of ${name} is ${reason}`, find, WAIT);
    this.test.report(`${type} of ${name} is ${condition.status} (${reason}): ${condition.message}`);
    return condition;
  }

  /** Returns a client in a site, which logs in with the password of that site's Secret `app`. */
  async client(name, service = `${name}-client`) {
    const site = this.sites[name];
    const password = atob((await site.objects.secret("app")).data.password);
    const endpoints = [`https://${await serviceAddress(site, service)}:2379`];
    const client = new Client({
      endpoints,
      tls: await site.certificate("app", `${name}-client`),
      user: { name: "app", password },
      ignoresProxy: true,
    });
    this.cleanUp.defer(() => client.close());
    return client;
  }

  async printDiagnostics() {
    for (const site of Object.values(this.sites)) {
      const logTail = (lines) =>
        site
          .kubectl("logs", `--selector=app.kubernetes.io/instance=${site.namespace}`, `--tail=${lines}`)
          .catch(String);
      console.log(await collectDiagnostics(site.namespace, { logTail }));
    }
  }
}
