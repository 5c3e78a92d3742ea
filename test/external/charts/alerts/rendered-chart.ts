import { parseAllDocuments } from "yaml";
import { template } from "../helm.ts";

export interface Rule {
  readonly alert: string;
  readonly expr: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
}

export interface Endpoint {
  readonly honorLabels?: boolean;
  readonly relabelings?: readonly Readonly<Record<string, unknown>>[];
}

/** Returns the monitoring objects that `helm template` renders. */
export function renderedChart(...values: readonly string[]) {
  const enabled =
    "crds.install=false,podMonitor.enabled=true,prometheusRule.enabled=true,grafanaDashboard.enabled=true";
  const { isDone, text } = template([enabled, ...values]);
  if (!isDone) throw new Error(`helm template failed: ${text}`);
  const objects = parseAllDocuments(text).map((document) => document.toJS());
  const find = (kind: string, name: string) =>
    objects.find((object) => object.kind === kind && object.metadata.name === name);
  const { groups } = find("PrometheusRule", "kvorum").spec as { groups: readonly { rules: readonly Rule[] }[] };
  return {
    groups,
    rules: groups.flatMap(({ rules }) => rules),
    operatorEndpoint: find("PodMonitor", "kvorum").spec.podMetricsEndpoints[0] as Endpoint,
    memberEndpoint: find("PodMonitor", "kvorum-members").spec.podMetricsEndpoints[0] as Endpoint,
    dashboard: JSON.parse(find("ConfigMap", "kvorum-dashboard").data["kvorum.json"]) as unknown,
  };
}

export type RenderedChart = ReturnType<typeof renderedChart>;
