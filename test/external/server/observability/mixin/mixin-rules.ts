import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expressionsIn } from "#/test/support/metrics/prometheus.ts";

/** The job under which members are scraped. The mixin matches every job with "etcd" in its name. */
export const JOB = "etcd";
/** The variables that Grafana substitutes in queries, with their values for this test. */
const VARIABLES = { $cluster: JOB, $__rate_interval: "30s", $__interval: "30s" } as const;
/** A stub of the dashboard library, with only the functions that etcd's queries need. */
const DASHBOARD_LIBRARY_STUB = `{
  query: { prometheus: {
    new(datasource, expr): { expr: expr },
    withLegendFormat(format): { legendFormat: format },
  } },
}`;
const DASHBOARD_LIBRARY = "github.com/grafana/grafonnet/gen/grafonnet-v10.0.0";

/** One expression of etcd's alerts or dashboards. */
export interface MixinExpression {
  readonly origin: string;
  readonly text: string;
}

/** etcd's mixin, rendered by jsonnet: the rules of its alerts, and the queries of both its dashboards. */
export class Mixin {
  readonly #jsonnet: string;
  readonly #source: string;
  readonly #folder: string;

  constructor(options: { readonly binaries: string; readonly source: string; readonly folder: string }) {
    this.#jsonnet = join(options.binaries, "jsonnet");
    this.#source = options.source;
    this.#folder = options.folder;
  }

  /** Writes the rules to a file and returns its path. JSON is valid YAML. */
  writeRules(): string {
    const path = join(this.#folder, "rules.yaml");
    writeFileSync(path, JSON.stringify(this.#render('(import "mixin.libsonnet").prometheusAlerts')));
    return path;
  }

  get alerts(): readonly MixinExpression[] {
    const { groups } = this.#render('(import "mixin.libsonnet").prometheusAlerts') as {
      readonly groups: readonly { readonly rules: readonly { readonly alert: string; readonly expr: string }[] }[];
    };
    return groups.flatMap(({ rules }) => rules.map(({ alert, expr }) => ({ origin: `alert ${alert}`, text: expr })));
  }

  /** The queries of the current dashboard and of the one for older Grafana versions. */
  get queries(): readonly MixinExpression[] {
    const library = join(this.#folder, DASHBOARD_LIBRARY);
    mkdirSync(library, { recursive: true });
    writeFileSync(join(library, "main.libsonnet"), DASHBOARD_LIBRARY_STUB);
    const config = '(import "config.libsonnet")._config';
    const variables = '{ datasource: { name: "datasource" }, cluster: { name: "cluster" } }';
    const current = this.#render(`(import "dashboards/targets.libsonnet")(${variables}, ${config})`);
    const older = this.#render('((import "mixin.libsonnet") + { _config+:: { grafana7x: true } }).grafanaDashboards');
    return [...queriesIn(current, "dashboard"), ...queriesIn(older, "dashboard for Grafana 7")];
  }

  #render(program: string): unknown {
    const args = ["-J", this.#folder, "-J", this.#source, "-e", program];
    return JSON.parse(execFileSync(this.#jsonnet, args, { cwd: this.#source, encoding: "utf8", maxBuffer: 1 << 26 }));
  }
}

function queriesIn(value: unknown, origin: string): readonly MixinExpression[] {
  return expressionsIn(value, VARIABLES).map((text) => ({ origin, text }));
}
